"""Users' files as text, whatever the locale, byte order mark and line ends."""

from __future__ import annotations

import codecs
import io
import json
import re
from collections.abc import Callable
from typing import IO, Any

_MARKS = (codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE, codecs.BOM_UTF32_BE)
_UNDECODABLE = re.compile("[\udc80\0]")


def _mark(error: UnicodeError) -> tuple[str, int]:
    """Decoding runs ahead of reading, so bad bytes are marked and reported with their line."""
    assert isinstance(error, UnicodeDecodeError)
    return "\udc80", error.end


codecs.register_error("pgbaton.mark", _mark)


class _Replayed(io.RawIOBase):
    """A stream, which may be a pipe, with its first bytes put back."""

    def __init__(self, head: bytes, rest: IO[bytes]) -> None:
        self._head, self._rest = io.BytesIO(head), rest
        self._read = getattr(rest, "read1", rest.read)  # waits at most once
        self.bytes_read = 0
        self.before_read: Callable[[IO[bytes]], None] = lambda _: None

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        if not (data := self._head.read(len(buffer))):
            self.before_read(self._rest)
            data = self._read(len(buffer))
        buffer[: len(data)] = data
        self.bytes_read += len(data)
        return len(data)


class TextReader:
    """Reads UTF-8, UTF-16 or UTF-32, or `encoding` if the file has no byte order mark.

    Every line end becomes a line feed. Undecodable bytes raise a ValueError that names the line.
    """

    def __init__(self, file: IO[bytes], encoding: str | None = None, advice: str = "") -> None:
        head = file.read(4096)
        if len(head) < 4096:  # a terminal would wait for a second end of input
            file = io.BytesIO()
        if encoding is None or head.startswith(_MARKS):
            encoding = json.detect_encoding(head)
        self._raw = _Replayed(head, file)
        try:
            self._text = io.TextIOWrapper(io.BufferedReader(self._raw), encoding, "pgbaton.mark")
        except LookupError:
            raise ValueError(f"unknown encoding {encoding!r}") from None
        self._advice = advice
        self.head = head.decode(encoding, "replace")
        self.line = 1
        """The line of the next character."""

    @property
    def bytes_read(self) -> int:
        return self._raw.bytes_read

    def before_each_read(self, wait: Callable[[IO[bytes]], None]) -> None:
        """Calls `wait` with the file before each read that may block, in place of any other."""
        self._raw.before_read = wait

    def read(self, size: int) -> str:
        return self._checked(self._text.read(size))

    def readline(self, size: int) -> str:
        return self._checked(self._text.readline(size))

    def _checked(self, text: str) -> str:
        if ("\0" in text or not text.isascii()) and (bad := _UNDECODABLE.search(text)):
            line = self.line + text.count("\n", 0, bad.start())
            name = self._text.encoding.removesuffix("-sig").upper()
            raise ValueError(f"line {line:,}: not {name} text; save it as UTF-8{self._advice}")
        self.line += text.count("\n")
        return text
