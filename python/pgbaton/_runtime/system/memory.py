"""How much memory a process uses."""

from __future__ import annotations

from contextlib import suppress
from mmap import PAGESIZE
from pathlib import Path


def resident_memory(pid: int | str = "self") -> int:
    """Bytes; 0 if the process is gone or the system has no /proc."""
    with suppress(OSError):
        return int(Path(f"/proc/{pid}/statm").read_bytes().split()[1]) * PAGESIZE
    return 0
