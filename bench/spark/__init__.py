"""Spark writes, reads and processing, each compared with a baseline."""
