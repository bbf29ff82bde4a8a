"""The worker, the HTTP gateway and the command line on their own."""
