"""Users' files as text, whatever the locale, byte order mark and line ends."""

from __future__ import annotations

import codecs
import io
import json
import re
from collections.abc import Callable
from typing import IO, Any

from pgbaton._util.text import quoted

_NOT_TEXT = re.compile("[\udc80\0]")


def _mark(error: UnicodeError) -> tuple[str, int]:
    """Decoding runs ahead of reading, so bad bytes are marked and reported with their line."""
    assert isinstance(error, UnicodeDecodeError)
    return "\udc80", error.end


codecs.register_error("pgbaton.mark", _mark)


class Source(io.RawIOBase):
    """Counts the bytes of a file or pipe, and calls `before_read` before it may wait for more."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file: Any = file
        self.bytes_read = 0
        self.before_read: Callable[[IO[bytes]], None] = lambda _: None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self.before_read(self._file)
        data = self._file.read1(len(buffer))
        buffer[: len(data)] = data
        self.bytes_read += len(data)
        return len(data)


class TextReader:
    """Reads `encoding`, or else what `json` reads: UTF-8, UTF-16 and UTF-32.

    Every line end becomes a line feed. Undecodable bytes raise a ValueError that names the line.
    """

    def __init__(self, file: IO[bytes], encoding: str | None = None, advice: str = "") -> None:
        self.source = Source(file)
        buffer = io.BufferedReader(self.source, 4096)
        head = buffer.peek()
        try:
            self._text = io.TextIOWrapper(
                buffer, encoding or json.detect_encoding(head), "pgbaton.mark"
            )
        except LookupError:
            raise ValueError(f"unknown encoding {quoted(encoding)}") from None
        self._advice = advice
        self.head = head.decode(self._text.encoding, "replace")
        self.line = 1
        """The line of the next character."""

    def read(self, size: int) -> str:
        return self._checked(self._text.read(size))

    def readline(self, size: int) -> str:
        return self._checked(self._text.readline(size))

    def _checked(self, text: str) -> str:
        if ("\0" in text or not text.isascii()) and (bad := _NOT_TEXT.search(text)):
            line = self.line + text.count("\n", 0, bad.start())
            if bad[0] == "\0":
                raise ValueError(f"line {line:,}: it has a NUL character; remove that")
            name = self._text.encoding.removesuffix("-sig").upper()
            raise ValueError(f"line {line:,}: not {name} text; save it as UTF-8{self._advice}")
        self.line += text.count("\n")
        return text
