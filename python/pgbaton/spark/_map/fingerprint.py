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
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import date, time, timedelta
from enum import Enum
from functools import partial
from hashlib import sha256
from importlib.machinery import SourceFileLoader
from importlib.util import find_spec, resolve_name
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
from typing import Any, NamedTuple, cast
from uuid import UUID
from zipimport import zipimporter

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
    package = (function.__module__ or "").partition(".")[0]
    # A module may be passed to a function that reads it, so the names of all functions count.
    names: set[str] = set()
    known = None
    while known != len(names):
        known, described = len(names), _Describer(package, names).describe([handler, *others])
    return Fingerprint(function.__qualname__, sha256(ascii(described).encode()).hexdigest()[:12])


class _Describer:
    """Turns values into nested lists of text."""

    def __init__(self, package: str, names: set[str]) -> None:
        self._package = package
        self._names = names
        """Those that the code mentions. Of a module or a namespace, only these count."""
        self._seen: dict[int, tuple[int, object]] = {}

    def describe(self, value: Any) -> object:
        if value is None or isinstance(value, SCALARS):
            return repr(value)
        if isinstance(value, tuple):
            return [self.describe(each) for each in value]
        if isinstance(value, set | frozenset):
            return sorted(ascii(_Describer(self._package, self._names).describe(v)) for v in value)
        if isinstance(value, ModuleType) and not self._is_own(value.__name__):
            return value.__name__
        if id(value) in self._seen:
            return self._seen[id(value)][0]
        self._seen[id(value)] = len(self._seen), value
        return self._parts(value)

    def _parts(self, value: Any) -> object:
        match value:
            case list():
                return self.describe(tuple(value))
            case dict():
                return self._members(value)
            case ModuleType() | Namespace() | SimpleNamespace():
                return self._members({n: v for n, v in vars(value).items() if n in self._names})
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
        if (data := _data_of(value)) is not None:
            return self.describe(data)
        # A library's function or object, which may decorate one of the program's.
        name = value.__name__ if isinstance(value, FunctionType | BuiltinFunctionType) else None
        wrapped = getattr(value, "__dict__", {}).get("__wrapped__")
        return [type(value).__qualname__, name, self.describe(wrapped)]

    def _members(self, members: dict[Any, Any]) -> object:
        by_key = {ascii(self.describe(key)): each for key, each in members.items()}
        return [(key, self.describe(by_key[key])) for key in sorted(by_key)]

    def _function(self, function: FunctionType) -> object:
        code = function.__code__
        self._names.update(name for each in _nested(code) for name in each.co_names)
        used = {
            step.argval: function.__globals__[step.argval]
            for each in _nested(code)
            for step in dis.get_instructions(each)
            if step.opname in ("LOAD_GLOBAL", "LOAD_NAME") and step.argval in function.__globals__
        }
        for name, cell in zip(code.co_freevars, function.__closure__ or (), strict=True):
            with suppress(ValueError):  # not assigned yet
                used[name] = cell.cell_contents
        used |= {f"import {name}": source for name, source in self._imported(function)}
        return self.describe((code, used, function.__defaults__, function.__kwdefaults__))

    def _imported(self, function: FunctionType) -> Iterator[tuple[str, CodeType | None]]:
        """The program's modules that it imports itself. They may not run on the driver."""
        for code in _nested(function.__code__):
            steps = [step for step in dis.get_instructions(code) if step.opname not in PADDING]
            for level, _, step in zip(steps, steps[1:], steps[2:], strict=False):
                if step.opname != "IMPORT_NAME":
                    continue
                with suppress(ImportError):
                    package = function.__globals__.get("__package__")
                    name = resolve_name("." * level.argval + step.argval, package)
                    spec: Any = self._is_own(name.partition(".")[0]) and find_spec(name)
                    if spec and isinstance(spec.loader, SourceFileLoader | zipimporter):
                        yield name, spec.loader.get_code(name)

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
        with suppress(Exception):  # a model sees all of a pydantic schema, also its docstrings
            members["schema"] = cast(Any, kind).model_json_schema()
        return self.describe((kind.__bases__, members, get_annotations(kind, format=Format.STRING)))

    def _is_own(self, module: str) -> bool:
        """Whether it is part of the handler's package, or a file of the program."""
        package = module.partition(".")[0]
        if package in ("pgbaton", "pyspark", *sys.stdlib_module_names):
            return False
        loaded = sys.modules.get(module)
        spec = getattr(loaded, "__spec__", None) if loaded or not package else find_spec(package)
        folders = Path(getattr(spec, "origin", None) or "").parts
        is_installed = "site-packages" in folders or "dist-packages" in folders
        return package == self._package or not is_installed


def _data_of(value: Any) -> object:
    """The contents of a broadcast variable, an array or a pandas table; None for anything else."""
    match type(value).__module__.partition(".")[0], type(value).__name__:
        case "pyspark", "Broadcast":
            return (value.value,)
        case "numpy", "ndarray":
            return value.tolist() if value.dtype.hasobject else sha256(value.tobytes()).digest()
        case "pandas", "DataFrame" | "Series":
            return sha256(value.to_csv().encode(errors="replace")).digest()
    return None


def _nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield from _nested(each)
