"""The queues that bench/real_workers/compare.py compares, each drained by its own worker."""

from importlib import import_module

from .base import System


def system(name: str) -> System:
    """Imports one adapter, so that a worker's process loads no other queue's package."""
    found: System = import_module(f".with_{name}", __name__).SYSTEM
    return found
