"""Buffered output, which a process loses when it is killed or replaced."""

from __future__ import annotations

import ctypes
import gc
import io
import sys
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from typing import Any

_LINE_BUFFERED = 1  # _IOLBF
_BUFFERED_FILES = (io.TextIOWrapper, io.BufferedWriter, io.BufferedRandom)


def buffer_by_line() -> None:
    """For stdout and stderr. Unbuffered, the lines of several processes would be mixed up."""
    for stream in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__):
        if isinstance(stream, io.TextIOWrapper):
            with suppress(OSError, ValueError):
                stream.reconfigure(line_buffering=True)
    if (libc := _libc()) is not None:
        with suppress(ValueError):  # the symbol has another name
            stdout = ctypes.c_void_p.in_dll(libc, "stdout")
            libc.setvbuf(stdout, None, _LINE_BUFFERED, ctypes.c_size_t(0))


def flush_output() -> None:
    """Flushes stdout and stderr, and what C libraries have written."""
    _flush([sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__])
    if (libc := _libc()) is not None:
        libc.fflush(None)


def flush_files() -> None:
    """Flushes every open file, as the end of the interpreter does."""
    # Not isinstance, which makes lazy proxies load their object.
    _flush([one for one in gc.get_objects() if issubclass(type(one), _BUFFERED_FILES)])
    flush_output()


def _flush(streams: Iterable[Any]) -> None:
    for stream in streams:
        with suppress(AttributeError, OSError, ValueError):  # missing, broken or closed
            stream.flush()


@cache
def _libc() -> ctypes.CDLL | None:
    with suppress(OSError, TypeError):  # Windows
        return ctypes.CDLL(None)
    return None
