"""Tells whether a handler is the one that gave a queue's answers.

The digest covers the handler's instructions and the constants that it refers to, and those of the
program's functions and classes that it uses. Libraries count only by name, and comments, docstrings
and line numbers do not count.
"""

from __future__ import annotations

import dis
import re
import sys
from annotationlib import Format, get_annotations
from argparse import Namespace
from collections.abc import Callable, Collection, Iterator
from contextlib import suppress
from datetime import date, time, timedelta
from enum import Enum
from functools import partial
from hashlib import sha256
from numbers import Number
from pathlib import Path, PurePath
from string import Template
from types import (
    BuiltinFunctionType,
    CodeType,
    FunctionType,
    MethodType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any, NamedTuple
from uuid import UUID

SCALARS = (str, bytes, Number, date, time, timedelta, UUID, PurePath, range, slice, Enum)
PADDING = ("NOP", "EXTENDED_ARG")


class Fingerprint(NamedTuple):
    name: str
    digest: str


def fingerprint(handler: Callable[..., Any], *others: Callable[..., Any] | None) -> Fingerprint:
    """The same in each process of one version of Python. `others` also shape the answers."""
    function: Any = handler
    while isinstance(function, partial):
        function = function.func
    if not hasattr(function, "__qualname__"):
        function = type(function)
    described = _Describer(function.__module__ or "").describe([handler, *others])
    return Fingerprint(function.__qualname__, sha256(ascii(described).encode()).hexdigest()[:12])


class _Describer:
    """Turns values into nested lists of text."""

    def __init__(self, module: str) -> None:
        self._package = module.partition(".")[0]
        self._seen: dict[int, tuple[int, object]] = {}

    def describe(self, value: Any, names: Collection[str] = ()) -> object:
        """Of a module or a namespace, only the attributes with these names count."""
        if value is None or isinstance(value, SCALARS):
            return repr(value)
        if isinstance(value, tuple):
            return [self.describe(each, names) for each in value]
        if isinstance(value, set | frozenset):
            return sorted(ascii(_Describer(self._package).describe(each)) for each in value)
        if isinstance(value, ModuleType) and not self._is_own(value.__name__):
            return value.__name__
        if isinstance(value, ModuleType | Namespace | SimpleNamespace):
            used = {name: each for name, each in vars(value).items() if name in names}
            return self._members(used, set(names) - used.keys())
        if id(value) in self._seen:
            return self._seen[id(value)][0]
        self._seen[id(value)] = len(self._seen), value
        return self._parts(value, names)

    def _parts(self, value: Any, names: Collection[str]) -> object:
        match value:
            case list():
                return self.describe(tuple(value), names)
            case dict():
                return self._members(value, names)
            case CodeType():
                return list(self._instructions(value))
            case FunctionType() if self._is_own(value.__globals__.get("__name__", "")):
                return self._function(value)
            case MethodType():
                return self.describe((value.__func__, value.__self__))
            case partial():
                return self.describe((value.func, value.args, value.keywords))
            case property():
                return self.describe(value.fget)
            case staticmethod() | classmethod():
                return self.describe(value.__func__)
            case re.Pattern():
                return self.describe((value.pattern, value.flags))
            case Template():
                return value.template
            case type():
                return self._class(value) if self._is_own(value.__module__) else value.__qualname__
        if self._is_own(type(value).__module__):
            return self.describe((type(value), object.__getstate__(value)))
        # A library's function or object, which may decorate one of the program's.
        name = value.__name__ if isinstance(value, FunctionType | BuiltinFunctionType) else None
        wrapped = getattr(value, "__dict__", {}).get("__wrapped__")
        return [type(value).__qualname__, name, self.describe(wrapped)]

    def _members(self, members: dict[Any, Any], names: Collection[str] = ()) -> object:
        by_key = {ascii(self.describe(key)): each for key, each in members.items()}
        return [(key, self.describe(by_key[key], names)) for key in sorted(by_key)]

    def _function(self, function: FunctionType) -> object:
        code = function.__code__
        names = {name for each in _nested(code) for name in each.co_names}
        used = {
            step.argval: function.__globals__[step.argval]
            for each in _nested(code)
            for step in dis.get_instructions(each)
            if step.opname in ("LOAD_GLOBAL", "LOAD_NAME") and step.argval in function.__globals__
        }
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # not assigned yet
                used[name] = cell.cell_contents
        return self.describe((code, used, function.__defaults__, function.__kwdefaults__), names)

    def _instructions(self, code: CodeType) -> Iterator[object]:
        steps = list(dis.get_instructions(code))
        places, place = {}, 0
        for step in steps:
            places[step.offset] = place
            place += step.opname not in PADDING
        for step in steps:
            if step.opname in PADDING:
                continue
            if step.opcode in dis.hasconst or step.opcode in dis.hasname:
                yield step.opname, self.describe(step.argval)
            else:
                yield step.opname, places[step.argval] if step.opcode in dis.hasjump else step.arg

    def _class(self, kind: type) -> object:
        members = {
            name: each
            for name, each in vars(kind).items()
            if not name.startswith("__") or name in ("__init__", "__call__")
        }
        return self.describe((kind.__bases__, members, get_annotations(kind, format=Format.STRING)))

    def _is_own(self, module: str) -> bool:
        """Whether it is part of the handler's package, or a file of the program."""
        package = module.partition(".")[0]
        if package in ("pgbaton", "pyspark", *sys.stdlib_module_names):
            return False
        folders = Path(getattr(sys.modules.get(module), "__file__", None) or "").parts
        is_installed = "site-packages" in folders or "dist-packages" in folders
        return package == self._package or not is_installed


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield from _nested(each)
