"""Payloads and results as Spark's types."""
