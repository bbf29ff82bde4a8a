"""Writes limits as the options that set them."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta

from pgbaton._util.text import shell_word
from pgbaton.cli._errors import say

type Limits = Mapping[str, int | str | timedelta | None]


def limit_options(limits: Limits) -> list[str]:
    """The unquoted words for the limits that are set."""
    words = []
    for name, value in limits.items():
        if isinstance(value, timedelta):
            value = f"{value.total_seconds():.15g} seconds"
        if value is not None:
            words += [f"--{name.replace('_', '-')}", str(value)]
    return words


def limits_text(limits: Limits) -> str:
    return " ".join(map(shell_word, limit_options(limits)))


def say_former_limits(before: Limits | None, now: Limits | None) -> None:
    """Names the limits that were replaced or removed. None means that they could not be read."""
    if before is None or now is None:
        say("note: limits that are not named are removed; this role cannot list them", "yellow")
        return
    if replaced := limits_text({n: v for n, v in before.items() if now.get(n) not in (None, v)}):
        say(f"replaced: {replaced}")
    if removed := limits_text({n: v for n, v in before.items() if now.get(n) is None}):
        say(f"note: limits that are not named are removed: {removed}", "yellow")
