"""Formats errors and values for messages, the command line and the gateway."""

from __future__ import annotations

import dataclasses
import json
import re
import shlex
from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Any

lazy import psycopg

MAX_QUOTED = 60
_HAS_PASSWORD = re.compile(r"://[^/:]*:.*@|password\s*=", re.IGNORECASE | re.DOTALL)


def quoted(value: object) -> str:
    """A caller's name or option for a message: the start of a text, a number, or else its type.

    Payloads, tasks' arguments and DSNs hold secrets: give their path and type instead.
    """
    if isinstance(value, str):
        if _HAS_PASSWORD.search(value, endpos=2000):  # a DSN in the wrong place
            return "a text with a password"
        return repr(str.__str__(value)[:MAX_QUOTED] + ("…" if len(value) > MAX_QUOTED else ""))
    if value is None or isinstance(value, float) or (isinstance(value, int) and abs(value) < 2**64):
        return repr(value)
    return f"a value of type {type(value).__name__}"


def printable(text: str) -> str:
    """Users' text for one line of a terminal or log: control characters become escapes."""
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else repr(c)[1:-1] for c in text)


def printable_lines(text: str) -> str:
    """Like `printable`, but keeps line breaks and tabs."""
    return re.sub(r"[^\n\t]+", lambda part: printable(part[0]), text)


def printable_json(text: str) -> str:
    """The same JSON value, with JSON escapes for the control characters that JSON allows."""
    return re.sub(
        r"[^\x00-\x7e]", lambda c: c[0] if c[0].isprintable() else json.dumps(c[0])[1:-1], text
    )


def shell_word(text: str) -> str:
    """A word that any POSIX shell reads as `text`, in printable characters and without backticks.

    Other characters are made by printf, since not every sh has $'…'.
    """
    if text.isprintable() and "`" not in text:
        return f"'{text}'" if re.fullmatch(r"=\w+", text) else shlex.quote(text)  # zsh expands =ls
    # A substitution drops final newlines. The third character of a shell's IFS is one.
    body = text.rstrip("\n")
    newlines = "${IFS#??}" * (len(text) - len(body))
    escaped = re.sub("^-", r"\\055", "".join(map(_for_printf, body)))  # or it would be an option
    return f"\"$(printf '{escaped}'){newlines}\""


def _for_printf(letter: str) -> str:
    if letter.isprintable() and letter not in "%\\'\"`!":
        return letter
    return "".join(f"\\{byte:03o}" for byte in letter.encode(errors="replace"))


def suggested(command: str, *operands: str, options: Sequence[str] = ()) -> str:
    """A command of pgbaton in backticks, which works when pasted, whatever the names in it are."""
    is_ambiguous = any(operand.startswith("-") for operand in operands)
    words = [*options, "--", *operands] if is_ambiguous else [*operands, *options]
    return f"`{' '.join(['pgbaton', command, *map(shell_word, words)])}`"


def sentence(error: psycopg.Error) -> str:
    """The error as one sentence, with the SQLSTATE if it came from the server."""
    message = error.diag.message_primary or (str(error).splitlines() or [type(error).__name__])[0]
    return f"{message} ({error.sqlstate})" if error.sqlstate else message


def plain(value: Any) -> Any:
    """Converts a value for JSON: times to ISO 8601, durations to seconds, rows to objects."""
    if isinstance(value, datetime):
        return value.isoformat()
    if isinstance(value, timedelta):
        return value.total_seconds()
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {f.name: plain(getattr(value, f.name)) for f in dataclasses.fields(value)}
    if isinstance(value, list | tuple):
        return [plain(part) for part in value]
    if isinstance(value, dict):
        return {key: plain(part) for key, part in value.items()}
    return value
