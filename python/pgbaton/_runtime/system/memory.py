"""How much memory a process uses, and which errors say that it has run out."""

from __future__ import annotations

import dis
import errno
import os
import re
from collections.abc import Iterator
from contextlib import suppress
from mmap import PAGESIZE
from pathlib import Path

EXHAUSTED = re.compile(
    r"out of memory|insufficient memory|not enough memory|bad_alloc|failed to map segment"
    r"|(cannot|can't|could not|unable to|failed to) (start new thread|allocate"
    r".{0,60}(memory|bytes|buffer|\bsize\b|\d ?[kmgt]i?b\b))",  # and not a seat or an address
    re.IGNORECASE,
)
"""How the system and native libraries report a refused allocation, other than as MemoryError."""


def resident_memory(pid: int | str = "self") -> int:
    """Bytes; 0 if the process is gone or the system has no /proc."""
    return _statm(pid, 1)


def address_space(pid: int) -> int:
    """The bytes that count against `memory_limit`; 0 if unknown."""
    return _statm(pid, 0)


def peak_address_space(pid: int) -> int:
    """The most that `address_space` has ever been; 0 if unknown."""
    with suppress(OSError):
        if found := re.search(rb"VmPeak:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_bytes()):
            return int(found[1]) * 1024
    return 0


def _statm(pid: int | str, column: int) -> int:
    with suppress(OSError):
        return int(Path(f"/proc/{pid}/statm").read_bytes().split()[column]) * PAGESIZE
    return 0


def is_out_of_memory(error: BaseException) -> bool:
    """Whether it says that an allocation failed, in this process or in another system."""
    return any(_is_refusal(one) or _mentions_memory(one) for one in _related(error))


def has_exhausted(error: BaseException, limit: int, trusts_text: bool) -> bool:
    """Whether an allocation of this process failed.

    A text may be another system's answer. It counts only if native code raised it, and the process
    has used more than half of its limit.
    """
    trusts_text = trusts_text and peak_address_space(os.getpid()) > limit / 2
    return any(
        _is_refusal(one) or (trusts_text and _mentions_memory(one) and _is_native(one))
        for one in _related(error)
    )


def _related(error: BaseException) -> Iterator[BaseException]:
    """The error, those that led to it, and their members."""
    waiting, seen = [error], set()
    while waiting:
        if id(one := waiting.pop()) in seen:
            continue
        seen.add(id(one))
        yield one
        waiting += [cause for cause in (one.__cause__, one.__context__) if cause is not None]
        waiting += one.exceptions if isinstance(one, BaseExceptionGroup) else ()


def _is_refusal(error: BaseException) -> bool:
    """Whether it is one of the ways in which Python itself reports a refused allocation."""
    if isinstance(error, OSError) and error.errno == errno.ENOMEM:
        return True
    if isinstance(error, ImportError):
        return _mentions_memory(error)
    if type(error) is RuntimeError:
        return _mentions_memory(error) and str(error) == "can't start new thread"
    return isinstance(error, MemoryError)


def _mentions_memory(error: BaseException) -> bool:
    with suppress(Exception):  # its __str__ is the handler's code
        return EXHAUSTED.search(str(error)) is not None
    return False


def _is_native(error: BaseException) -> bool:
    """Whether it came out of a call, and not from a `raise` statement."""
    if (last := error.__traceback__) is None:
        return False
    while last.tb_next is not None:
        last = last.tb_next
    code = last.tb_frame.f_code.co_code  # a frame that Cython made up has no real code
    return code[last.tb_lasti : last.tb_lasti + 1] != bytes([dis.opmap["RAISE_VARARGS"]])
