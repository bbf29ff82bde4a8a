"""Compares the public surface with the files in recorded/, which may only grow."""
