"""Refuses two tasks whose jobs could not be told apart, because a default name omits the module."""

from __future__ import annotations

import inspect
import os
import sys
from collections.abc import Callable
from typing import Any

_DECLARED: dict[tuple[str, str], dict[str, str | None]] = {}
"""By queue and name: the modules that have declared it, with their files."""


def reserve_default_name(queue: str, function: Callable[..., Any]) -> None:
    """Records that the function's name stands for it in the queue.

    A file may declare a name again, also under another module name such as `__main__`. A function
    that is local to another, as in a test, is not recorded, and an unloaded module does not count.

    Raises:
        ValueError: a function of another module has that name.
    """
    if "<locals>" in getattr(function, "__qualname__", ""):
        return
    name, module, file = function.__name__, getattr(function, "__module__", ""), _file_of(function)
    declared = _DECLARED.setdefault((queue, name), {})
    for other, its_file in list(declared.items()):
        if other != module and (file is None or file != its_file) and _is_loaded(other, its_file):
            raise ValueError(
                f"{module}.{name} and {other}.{name} are both the task {name!r} of queue {queue},"
                " so one would run the jobs of the other: give one of them another name, as in"
                f" @task({queue!r}, {f'{module}.{name}'!r})"
            )
    declared[module] = file


def _file_of(function: Callable[..., Any]) -> str | None:
    original = inspect.unwrap(function)
    module = sys.modules.get(getattr(original, "__module__", ""))
    names = getattr(original, "__globals__", None) or getattr(module, "__dict__", {})
    return _resolved(names.get("__file__"))


def _is_loaded(module: str, file: str | None) -> bool:
    found = sys.modules.get(module)
    return found is not None and _resolved(getattr(found, "__file__", None)) == file


def _resolved(file: str | None) -> str | None:
    return os.path.realpath(file) if file else None
