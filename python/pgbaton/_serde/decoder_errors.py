"""The errors of msgspec and pydantic without the values that they quote, which may be secrets."""

from __future__ import annotations

import re
from typing import Any

from pgbaton._util.text import MAX_QUOTED

MAX_PROBLEMS = 5
_QUOTING = re.compile(r"\A(Invalid (?:enum )?value) .*?( - at `[^`]*`)?\Z", re.DOTALL)
"""msgspec's message for an enum, a `Literal` or the tag of a union."""


def without_input[E: Exception](error: E) -> E | ValueError:
    """The error itself if it is neither library's. Raise another one from its `__cause__`."""
    if _is_pydantic(error):
        return ValueError(_problems(error))
    if not type(error).__module__.startswith("msgspec"):
        return error
    if _is_pydantic(cause := error.__cause__):
        return ValueError(str(error).replace(str(cause), _problems(cause)))
    brief = ValueError(_QUOTING.sub(r"\1\2", str(error)))
    brief.__cause__ = cause  # of the application's own decoder
    return brief


def _is_pydantic(error: BaseException | None) -> bool:
    return type(error).__module__.startswith("pydantic") and hasattr(error, "errors")


def _problems(error: Any) -> str:
    found = error.errors()
    more = [f"and {len(found) - MAX_PROBLEMS} more"] if len(found) > MAX_PROBLEMS else []
    return "; ".join([_problem(error.title, one) for one in found[:MAX_PROBLEMS]] + more)


def _problem(title: str, problem: dict[str, Any]) -> str:
    path = ".".join(str(step)[:MAX_QUOTED] for step in [title, *problem["loc"]])
    message = problem["msg"]
    if problem["type"] == "union_tag_invalid":
        message = f"the tag is not one of {problem['ctx']['expected_tags']}"
    elif isinstance(given := problem.get("input"), str) and given:
        message = message.replace(repr(given), "the input")
    return f"{path}: {message}"
