"""Finds the items that make a call for many of them fail."""

from __future__ import annotations

from collections.abc import Iterator, Sequence


class Bisection[T]:
    """Yields the parts to try, beginning with all items. They keep their order."""

    def __init__(self, items: Sequence[T]) -> None:
        self._parts = [list(items)]

    def __iter__(self) -> Iterator[list[T]]:
        while self._parts:
            yield self._parts.pop()

    def split(self, refused: list[T]) -> bool:
        """Has its halves tried next. Returns False for a single item, which is at fault."""
        if middle := len(refused) // 2:
            self._parts += [refused[middle:], refused[:middle]]
        return middle > 0
