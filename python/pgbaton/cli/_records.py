"""Splits JSON Lines, JSON arrays and series of objects into records, holding one at a time."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from pgbaton._util.encoding import TextReader

type Record = tuple[int, str]
"""The line on which a record starts, and its JSON text, which is not validated yet."""

# Above the limit of a payload, which is measured without indentation and most escapes.
MAX_RECORD = 64 << 20
TOO_LARGE = "more than 64 MB of text for one job; a payload may have 16 MB"
UNFINISHED = (
    "this is not JSON by itself, and JSON Lines has one value per line;"
    " for an array or indented objects, use --file with --format json"
)
CHUNK = 1 << 16
SPACE = " \t\n"

_STRING_BODY = r'[^"\\]*(?:\\.[^"\\]*)*'
_IN_STRING = re.compile(_STRING_BODY, re.S)
_TO_BRACKET = re.compile(rf'(?:[^"\[\]{{}}]+|"{_STRING_BODY}")*', re.S)
_TO_BRACKET_OR_COMMA = re.compile(rf'(?:[^"\[\]{{}},]+|"{_STRING_BODY}")*', re.S)


def bad_line(number: int, cause: str) -> ValueError:
    return ValueError(f"line {number:,}: {cause}")


def names_like(wanted: str, names: Collection[str]) -> list[str]:
    """The name itself if it is there, else those that differ from it only in letter case."""
    if wanted in names:
        return [wanted]
    return [name for name in names if name.casefold() == wanted.casefold()]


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
        # Concatenated files have a byte order mark where each began.
        if (line := line.strip(SPACE + "\ufeff")) and not line.isspace():
            if line[-1] in "{[,":
                raise bad_line(number, UNFINISHED)
            yield number, line


def json_array(reader: TextReader) -> Iterator[Record]:
    """The elements as they are written: a parser would pass numbers through floats.

    Objects that follow each other without an array, as jq prints them, are elements too.
    """
    pieces = _pieces(reader)
    number, text, end = next(pieces)
    if not text and end == "{":
        yield from _objects(number, pieces)
        return
    if text or end != "[":
        raise bad_line(number, "a JSON array starts with [, and an object with {")
    for count, (number, text, end) in enumerate(pieces):
        if end not in (",", "]"):
            raise bad_line(number, "a bracket or quote is not closed")
        if text:
            yield number, text
        elif count or end == ",":
            raise bad_line(number, f"a value is missing before {end!r}")
        if end == "]":
            break
    number, text, end = next(pieces)
    if text or end:
        raise bad_line(number, "text after the array; for JSON Lines pass --format jsonl")


def _objects(number: int, pieces: Iterator[tuple[int, str, str]]) -> Iterator[Record]:
    """`pieces` continue after the brace that opens the first one, on line `number`."""
    while True:
        parts, size, end = ["{"], 0, ","
        while end == ",":
            _, text, end = next(pieces)
            parts.append(text + end)
            if (size := size + len(text) + 1) > MAX_RECORD:
                raise bad_line(number, TOO_LARGE)
        if end != "}":
            raise bad_line(number, "a bracket or quote is not closed")
        yield number, "".join(parts)
        number, text, end = next(pieces)
        if not text and not end:
            return
        if text or end != "{":
            raise bad_line(number, "expected an object; to list other values, use a JSON array")


def _pieces(reader: TextReader) -> Iterator[tuple[int, str, str]]:
    """The line, text and closing character of what lies between the outermost punctuation."""
    parts: list[str] = []
    number, size = 1, 0
    for part, end in _fragments(reader):
        if not parts:
            stripped = part.lstrip(SPACE)
            number += part.count("\n", 0, len(part) - len(stripped))
            part = stripped
        if part:
            parts.append(part)
        if (size := size + len(part)) > MAX_RECORD:
            raise bad_line(number, TOO_LARGE)
        if end is not None:
            text, parts, size = "".join(parts), [], 0
            yield number, text.rstrip(SPACE), end
            number += text.count("\n")


def _fragments(reader: TextReader) -> Iterator[tuple[str, str | None]]:
    """Text up to outer punctuation, the end of a chunk (None) or the end of the file ("")."""
    depth, in_string = 0, False
    while chunk := reader.read(CHUNK):
        if (len(chunk) - len(chunk.rstrip("\\"))) % 2:
            chunk += reader.read(1)  # keeps an escape in one chunk
        start = position = 0
        while True:
            skip = _IN_STRING if in_string else _TO_BRACKET if depth > 1 else _TO_BRACKET_OR_COMMA
            skipped = skip.match(chunk, position)
            assert skipped
            position = skipped.end() + 1
            if position > len(chunk):
                break
            character = chunk[position - 1]
            in_string ^= character == '"'
            before = depth
            depth += (character in "[{") - (character in "]}")
            if character == "," or min(before, depth) < 1:
                yield chunk[start : position - 1], character
                start = position
        yield chunk[start:], None
    yield "", ""
