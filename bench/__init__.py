"""Benchmarks; README.md says which one answers which question."""
