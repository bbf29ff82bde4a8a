"""Reads the public functions and the types from the SQL files."""

from __future__ import annotations

import re
import tomllib
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from codegen import descriptions

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("queue", "producer", "worker", "operator", "monitor")
"""The folders whose functions are methods of the client."""

_FUNCTION = re.compile(
    r"(?P<description>(?:--[^\n]*\n)+)"
    r"create or replace function pgbaton\.\w+\((?P<parameters>.*?)\)"
    r"\s+(?:returns (?P<result>.*?)\s+)?language ",
    re.DOTALL,
)
_TYPE = re.compile(r"^create type pgbaton\.(\w+) as (enum )?\((.*?)\);", re.MULTILINE | re.DOTALL)
_COMMENT = re.compile(r"^comment on type pgbaton\.(\w+) is\s+'((?:[^']|'')*)';", re.MULTILINE)
_ITEM = re.compile(r"(?:'[^']*'|[^,'])+")
_FIELD = re.compile(r"(out )?(\w+) (?:pgbaton\.)?(.+?)(?: default (.+))?")
_AS_IN = re.compile(r"parameters are as in (\w+)")


class SourceError(Exception):
    """The SQL files lack something that the client needs."""


@dataclass(frozen=True)
class Field:
    """A parameter or a column."""

    name: str
    type: str
    default: str | None
    """As written; None if there is none."""
    is_output: bool


@dataclass(frozen=True)
class Type:
    """A row type, an enum, or the row that a function declares for itself."""

    name: str
    description: str
    columns: list[Field]
    labels: list[str]
    """Of an enum."""


@dataclass(frozen=True)
class Function:
    name: str
    folder: str
    description: str
    parameters: list[Field]
    result: str
    """The name of its type, which is the function's own if that declares the columns."""
    is_set: bool
    own_row: Type | None


@cache
def functions() -> dict[str, Function]:
    """Also those in functions/package, which the package calls through the client."""
    files = [
        file
        for name in FOLDERS
        for file in sorted(ROOT.glob(f"functions/**/{name}/*.sql"), key=lambda file: file.name)
    ]
    return {file.stem: _function(file) for file in files}


@cache
def types() -> dict[str, Type]:
    text = "".join(file.read_text("utf-8") for file in sorted(ROOT.glob("sql/schema/*.sql")))
    comments = {name: comment.replace("''", "'") for name, comment in _COMMENT.findall(text)}
    found = {}
    for name, is_enum, body in _TYPE.findall(text):
        columns = [] if is_enum else _fields(body)
        labels = re.findall(r"'(\w+)'", body) if is_enum else []
        found[name] = Type(name, comments.get(name, ""), columns, labels)
    return found | {name: one.own_row for name, one in functions().items() if one.own_row}


def meaning(function: Function, parameter: Field) -> str:
    """From the function's description, from that of the one it refers to, or the usual one."""
    names = [one.name for one in function.parameters]
    _, meanings = descriptions.split(function.description, names)
    if parameter.name in meanings:
        return meanings[parameter.name]
    if other := _AS_IN.search(" ".join(function.description.split())):
        return meaning(functions()[other[1]], parameter)
    usual = _usual_meanings()["required" if parameter.default is None else "optional"]
    if parameter.name not in usual:
        raise SourceError(f"{function.name}.sql needs a line `-- {parameter.name}: its meaning.`")
    return usual[parameter.name]


@cache
def _usual_meanings() -> dict[str, dict[str, str]]:
    return tomllib.loads((ROOT / "functions" / "parameters.toml").read_text("utf-8"))


def _function(file: Path) -> Function:
    head = _FUNCTION.match(file.read_text("utf-8"))
    if head is None:
        raise SourceError(f"{file.name} must start with a description and the function")
    description = "\n".join(line[3:] for line in head["description"].splitlines())
    fields, result = _fields(head["parameters"]), head["result"] or ""
    table = re.fullmatch(r"table \((.*)\)", result, re.DOTALL)
    columns = _fields(table[1]) if table else [field for field in fields if field.is_output]
    return Function(
        name=file.stem,
        folder=file.parent.name,
        description=description,
        parameters=[field for field in fields if not field.is_output],
        result=file.stem if columns else result.removeprefix("setof ").removeprefix("pgbaton."),
        is_set=bool(table) or result.startswith("setof "),
        own_row=Type(file.stem, description, columns, []) if columns else None,
    )


def _fields(text: str) -> list[Field]:
    fields = []
    for item in _ITEM.findall(re.sub(r"--.*", "", text).strip()):
        found = _FIELD.fullmatch(" ".join(item.split()))
        if found is None:
            raise SourceError(f"cannot read {item.strip()!r} as a name and a type")
        fields.append(Field(found[2], found[3], found[4], is_output=bool(found[1])))
    return fields
