"""What a job costs when jobs arrive one by one. The command is bench/everyday/compare.py."""

from importlib import import_module

from .base import System


def system(name: str) -> System:
    """Imports one adapter, so that a worker's process loads no other queue's package."""
    found: System = import_module(f".with_{name}", __name__).SYSTEM
    return found
