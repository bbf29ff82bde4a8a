"""The claim loop: what to ask the server for, and when."""
