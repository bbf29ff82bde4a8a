"""Splits JSON Lines, JSON arrays and series of objects into records, holding one at a time."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from json import JSONDecodeError

from pgbaton._serde.json_text import SCANNER
from pgbaton._util.encoding import TextReader
from pgbaton._util.text import quoted

type Record = tuple[int, str]
"""The line on which a record starts, and its JSON text, which may still be invalid."""

# Above the limit of a payload, which is measured without indentation and most escapes.
MAX_RECORD = 64 << 20
TOO_LARGE = "more than 64 MB of text for one job; a payload may have 16 MB"
UNFINISHED = (
    "this is not JSON by itself, and JSON Lines has one value per line;"
    " for an array or indented objects, use --file with --format json"
)
CHUNK = 1 << 16
SPACE = " \t\n\ufeff"
"""Concatenated files have a byte order mark where each began."""
_TOKEN_SIZE = 16
"""This close to the end of a chunk, a number, word or escape may be cut off."""
_SPACES = re.compile(f"[{SPACE}]*")


def bad_line(number: int, cause: str) -> ValueError:
    return ValueError(f"line {number:,}: {cause}")


def names_like(wanted: str, names: Collection[str]) -> list[str]:
    """The name itself if it is there, else those that differ from it only in letter case."""
    if wanted in names:
        return [wanted]
    return [name for name in names if name.casefold() == wanted.casefold()]


def either(names: Sequence[str]) -> str:
    return f"{quoted(names[0])} or {quoted(names[1])}"


def has_any(wanted: Collection[str], names: Collection[str]) -> bool:
    return any(names_like(one, names) for one in wanted)


def lines_of(reader: TextReader) -> Iterator[str]:
    """Lines with their ends; an oversized one is refused before it is read whole."""
    number = reader.line
    while line := reader.readline(MAX_RECORD + 1):
        if len(line) > MAX_RECORD:
            raise bad_line(number, TOO_LARGE)
        yield line
        number += 1


def json_lines(reader: TextReader) -> Iterator[Record]:
    for number, line in enumerate(lines_of(reader), 1):
        if (line := line.strip(SPACE)) and not line.isspace():
            if line[-1] in "{[,":
                raise bad_line(number, UNFINISHED)
            yield number, line


def json_array(reader: TextReader) -> Iterator[Record]:
    """The elements as they are written: a parser would pass numbers through floats.

    Objects that follow each other without an array, as jq prints them, are elements too.
    """
    rest = _Unread(reader)
    if not rest.skips("["):
        while first := rest.peek():
            if first != "{":
                raise bad_line(rest.line, "expected an object, or else one JSON array")
            yield rest.value()
        return
    if not rest.skips("]"):
        yield rest.value()
        while rest.skips(","):
            yield rest.value()
        if not rest.skips("]"):
            raise bad_line(rest.line, "expected a comma or the ] that closes the array")
    if rest.peek():
        raise bad_line(rest.line, "text after the array; for JSON Lines pass --format jsonl")


class _Unread:
    """The rest of a file, read in chunks, since `json` and msgspec only scan text in memory."""

    def __init__(self, reader: TextReader) -> None:
        self._reader, self._text, self._place, self._is_all = reader, "", 0, False
        self.line = 1

    def peek(self) -> str:
        """The next character that is no space; empty at the end."""
        while (found := self._text[self._place : self._place + 1]) in SPACE:
            if found and (spaces := _SPACES.match(self._text, self._place)):
                self._take(spaces.end())
            elif self._is_all:
                break
            else:
                self._read()
        return found

    def skips(self, character: str) -> bool:
        is_next = self.peek() == character
        self._place += is_next
        return is_next

    def value(self) -> Record:
        self.peek()
        while True:
            try:
                _, end = SCANNER.raw_decode(self._text, self._place)
                if self._is_certain(end):
                    return self.line, self._take(end)
            except JSONDecodeError as error:
                is_open = error.msg.startswith("Unterminated string")
                if self._is_certain(len(self._text) if is_open else error.pos):
                    self._take(error.pos)
                    raise bad_line(self.line, f"not JSON: {error.msg}") from None
            except (ValueError, RecursionError) as error:  # NaN, or too deep
                raise bad_line(self.line, str(error)) from None
            self._read()

    def _is_certain(self, place: int) -> bool:
        """Whether the next chunk cannot change what the scanner found there."""
        return self._is_all or place + _TOKEN_SIZE < len(self._text)

    def _take(self, end: int) -> str:
        taken, self._place = self._text[self._place : end], end
        self.line += taken.count("\n")
        return taken

    def _read(self) -> None:
        """Doubles a long record's text, so that it is scanned only a few times."""
        self._text, self._place = self._text[self._place :], 0
        if len(self._text) > MAX_RECORD:
            raise bad_line(self.line, TOO_LARGE)
        size = max(CHUNK, min(len(self._text), MAX_RECORD - len(self._text)))
        self._text += (more := self._reader.read(size))
        self._is_all = len(more) < size
