"""How much memory a process uses, and which errors say that it has run out."""

from __future__ import annotations

import errno
import re
from collections.abc import Iterator
from contextlib import suppress
from mmap import PAGESIZE
from pathlib import Path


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
    """Whether an allocation of this process failed. A text may be another system's answer."""
    return any(
        isinstance(one, MemoryError) or (isinstance(one, OSError) and one.errno == errno.ENOMEM)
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
