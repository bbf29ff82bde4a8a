"""Turns the wording of SQL descriptions into docstrings."""

from __future__ import annotations

import re
import textwrap
from functools import cache

import psycopg

from codegen.sql_files import ROOT

WIDTH = 100
_CODE = re.compile(r"\b(?:PB\d{3}|2200[47]|22023|2202E|40001|42704|55000)\b")
_NULL = re.compile(r"(?<!JSON )\b[Nn]ull\b")


def in_python(text: str) -> str:
    """With None for null, and exception classes for SQLSTATEs."""
    text = _NULL.sub("None", text).replace(" => ", "=")
    text = re.sub(r'(?<!")\b(?:true|false)\b', lambda word: word[0].title(), text)
    return _CODE.sub(lambda code: _exception(code[0]), text)


def wrapped(text: str, indent: int, hanging: int = 0) -> str:
    """The lines of a paragraph. They leave room for a docstring's quotes."""
    return textwrap.fill(
        text.replace("\\", "\\\\"),
        WIDTH - len('"""'),
        initial_indent=" " * indent,
        subsequent_indent=" " * (indent + hanging),
        break_long_words=False,
        break_on_hyphens=False,
    )


def docstring(blocks: list[str], indent: int) -> str:
    """Of blocks that are wrapped already."""
    margin, text = " " * indent, "\n\n".join(blocks).lstrip()
    is_short = "\n" not in text and len(f'{margin}"""{text}"""') <= WIDTH
    return f'{margin}"""{text}"""\n' if is_short else f'{margin}"""{text}\n{margin}"""\n'


def _exception(code: str) -> str:
    return _own_exceptions().get(code) or f"psycopg.errors.{psycopg.errors.lookup(code).__name__}"


@cache
def _own_exceptions() -> dict[str, str]:
    source = (ROOT / "python" / "pgbaton" / "errors.py").read_text("utf-8")
    return {code: name for name, code in re.findall(r'class (\w+)\(\w+, code="(\w+)"\)', source)}
