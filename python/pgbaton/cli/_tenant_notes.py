"""Warnings about the names of tenants that look alike."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterator

from pgbaton.cli._key_notes import FileNames
from pgbaton.cli._text import one_line

MAX_NAMES = 10_000
"""How many tenants of a file are remembered, to compare later ones with them."""


class FileTenants(FileNames):
    """Also finds the first two names that are probably one tenant, spelled in two ways."""

    def __init__(self) -> None:
        super().__init__("tenant", "shares no turn, limit or pause with")
        self._names: set[str] = set()
        self._spellings: dict[str, str] = {}
        self._alike: tuple[int, str, str] | None = None

    def add(self, line: int, name: object) -> None:
        super().add(line, name)
        if self._alike is None and isinstance(name, str) and name not in self._names:
            bare, plain = name.strip(), _plain(name)
            if (earlier := self._spellings.get(plain, bare)) != bare:
                self._alike = (line, bare, earlier)
            elif len(self._names) < MAX_NAMES:
                self._names.add(name)
                self._spellings[plain] = bare

    def notes(self) -> Iterator[str]:
        yield from super().notes()
        if self._alike is not None:
            line, name, earlier = self._alike
            yield (
                f"line {line:,}: the tenant {one_line(name)!a} looks like {one_line(earlier)!a},"
                " but shares no turn, limit or pause with it; spell them alike if they are the same"
            )


def _plain(name: str) -> str:
    """Without differences of case, Unicode form, invisible characters or a final period."""
    folded = unicodedata.normalize("NFKC", name).casefold()
    return "".join(c for c in folded if unicodedata.category(c) != "Cf").strip().rstrip(".")
