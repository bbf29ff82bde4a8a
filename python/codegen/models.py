"""Writes a dataclass for each row that a client's method returns, and the enums in them."""

from __future__ import annotations

from functools import cache

from codegen import descriptions, rules
from codegen.docstrings import docstring, in_python, wrapped
from codegen.sql_files import Field, Function, SourceError, Type, functions, types

INDEX = '''\
"""The rows that the SQL functions return. Import them from `pgbaton.models`.

Dataclasses are slow to define, so a program loads only the modules whose rows it uses.
"""

'''
IMPORTS = """\
from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any

from pgbaton.models._tenants import tenant_of
"""
MODULE = '    __module__ = "pgbaton.models"\n\n'
TENANT = '''
    @property
    def tenant(self) -> str | None:
        """The NAME of its tag `tenant:NAME`; None if it has none."""
        return tenant_of(self.tags)
'''


def sources() -> dict[str, str]:
    """By module: the enums, the rows of each folder of functions, and the package's index."""
    used = {column.type for name in returned_by() for column in _row(name).columns}
    enums = {class_name(n): _enum(kind) for n, kind in types().items() if kind.labels and n in used}
    classes = {"enums": enums}
    for name in sorted(returned_by(), key=lambda name: (name in rules.BASES, name)):
        folder = returned_by()[rules.BASES.get(name, name)][0].folder
        classes.setdefault(folder, {})[name] = _dataclass(name)
    imports = {
        m: f"from pgbaton.models._rows.{m} import {', '.join(classes[m])}\n" for m in classes
    }
    index = INDEX + "".join(f"lazy {line}" for line in imports.values())
    found = {"__init__": f"{index}__all__ = {sorted([*enums, *returned_by()])}\n"}
    for module, texts in classes.items():
        head = f'"""The rows of functions/{module}."""\n{IMPORTS}{imports["enums"]}'
        if module == "enums":
            head = f'"""The enums in rows."""\n{IMPORTS}'
        found[module] = "\n".join([head, *texts.values()])
    return found


def class_name(sql_name: str) -> str:
    return rules.MODEL_NAMES.get(sql_name) or sql_name.title().replace("_", "")


def model_of(function: Function) -> str | None:
    """The generated class of its rows; None if it returns something else."""
    is_row = function.result in types() and types()[function.result].columns
    return class_name(function.result) if is_row and function.name not in rules.EXCHANGES else None


@cache
def returned_by() -> dict[str, list[Function]]:
    """The functions that return each model."""
    found: dict[str, list[Function]] = {}
    for function in functions().values():
        if name := model_of(function):
            found.setdefault(name, []).append(function)
    return found


def _notes(model: str) -> list[str]:
    """The paragraphs of its docstring."""
    callers = returned_by()[model]
    if callers[0].own_row:
        is_list = callers[0].is_set and callers[0].name not in rules.ONE_ROW
        names = " and ".join(f"`{function.name}`" for function in callers)
        return [f"{'A row' if is_list else 'The result'} of {names}."]
    row = _row(model)
    found, _ = descriptions.split(row.description, [column.name for column in row.columns])
    return [in_python(text) for text in found if not text.startswith(descriptions.NULLABLE)]


def _row(model: str) -> Type:
    first, *others = (types()[function.result] for function in returned_by()[model])
    for other in others:
        if other.columns != first.columns:
            raise SourceError(f"{first.name} and {other.name} need the same columns, for {model}")
    return first


def _enum(kind: Type) -> str:
    paragraphs = descriptions.paragraphs(kind.description)
    return (
        f"class {class_name(kind.name)}(StrEnum):\n"
        + docstring([wrapped(text, 4) for text in paragraphs], 4)
        + MODULE
        + "".join(f'    {label.upper()} = "{label}"\n' for label in kind.labels)
    )


def _dataclass(model: str) -> str:
    row, base = _row(model), rules.BASES.get(model)
    inherited = _row(base).columns if base else []
    if row.columns[: len(inherited)] != inherited:
        raise SourceError(f"{row.name} must begin with the columns of {base}")
    meanings, nullable = _meanings(model), _nullable(model)
    default = " = None" if model in rules.WITH_DEFAULTS else ""
    lines = [
        "@dataclass(frozen=True, slots=True)\n",
        f"class {model}({base}):\n" if base else f"class {model}:\n",
        docstring([wrapped(text, 4) for text in _notes(model)], 4),
        MODULE,
    ]
    for column in row.columns[len(inherited) :]:
        lines.append(f"    {column.name}: {_annotation(column, nullable)}{default}\n")
        if column.name in meanings:
            lines.append(docstring([wrapped(in_python(meanings[column.name]), 4)], 4))
    return "".join(lines) + (TENANT if model in rules.WITH_TENANT else "")


def _meanings(model: str) -> dict[str, str]:
    """From the comment of the type, or else from a function that returns it."""
    row = _row(model)
    columns = {column.name for column in row.columns}
    found: dict[str, str] = {}
    for function in returned_by()[model]:
        parameters = {parameter.name for parameter in function.parameters}
        _, meanings = descriptions.split(function.description, columns | parameters)
        found |= {name: text for name, text in meanings.items() if name not in parameters}
    if returned_by()[model][0].own_row:
        return found
    return found | descriptions.split(row.description, columns)[1]


def _nullable(model: str) -> list[str]:
    row = _row(model)
    names = descriptions.nullable(row.description)
    if unknown := set(names) - {column.name for column in row.columns}:
        raise SourceError(f"{row.name} has no column {min(unknown)} that may be null")
    return names


def _annotation(column: Field, nullable: list[str]) -> str:
    element = column.type.removesuffix("[]")
    kind = class_name(element) if element in types() else rules.COLUMN_TYPES.get(element)
    if kind is None:
        raise SourceError(f"the type {element} of {column.name} needs a line in codegen/rules.py")
    kind = rules.COLUMN_NAMES.get(column.name, kind if element == column.type else f"list[{kind}]")
    return f"{kind} | None" if column.name in nullable and kind != "Any" else kind
