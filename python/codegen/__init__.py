"""Generates the client's methods and models from the SQL files. `python/make_sync.py` runs it.

It does not import pgbaton, so it also works while the generated files are broken.
"""
