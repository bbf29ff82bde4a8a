"""Writes the types that drivers other than psycopg need, since they send and read only text."""

from __future__ import annotations

from codegen import rules
from codegen.sql_files import Field, functions, types

HEAD = '''\
"""The SQL types of the client's calls, for `drivers`."""

from datetime import datetime, timedelta
from typing import Any
'''


def source() -> str:
    arguments = {
        name: {parameter.name: _cast(parameter) for parameter in function.parameters}
        for name, function in functions().items()
    }
    results = ", ".join(
        f'"{name}": {rules.VALUE_TYPES[function.result].annotation}'
        for name, function in functions().items()
        if function.result.removesuffix("[]") in ("interval", "timestamptz")
    )
    return (
        f"{HEAD}\nARGUMENTS: dict[str, dict[str, str]] = {arguments}\n"
        '"""The type of each argument, by function."""\n\n'
        f"RESULTS: dict[str, Any] = {{{results}}}\n"
        '"""The result types of functions that return one value of a type that JSON lacks."""\n'
    )


def _cast(parameter: Field) -> str:
    is_ours = parameter.type.removesuffix("[]") in types()
    return f"pgbaton.{parameter.type}" if is_ours else parameter.type
