"""The receiver's log: one file, to which all processes of a case append lines of JSON."""

from __future__ import annotations

import json
import os
import time
from dataclasses import dataclass, field
from math import inf
from pathlib import Path


@dataclass
class Job:
    """A job as its handler saw it. Within a key, ids are in the order of the enqueues."""

    id: int
    key: str
    attempt: int = 1
    lease: float = inf
    """Seconds from its claim to the end of its lease."""
    run_at: float | None = None
    age: float = 0.0
    """Seconds since its enqueue."""
    tenant: str | None = None


@dataclass
class Call:
    """One call of a handler."""

    id: str
    worker: str
    jobs: list[Job]
    at: float = 0.0
    handler: int = 0
    """Its index in the handlers of the mode."""
    place: str = "thread"
    """Where it found itself: in a `thread`, the event `loop` or another `process`."""
    at_once: int = 1
    """Calls that were running in its process, with this one."""
    keys_of_claim: int = 1
    """Keys that its claim has brought to this process so far."""
    jobs_of_key: int = 1
    """The most jobs that its claim has brought so far for one of its keys."""
    in_a_row: int = 1
    """Consecutive calls in its process that began with the same key, with this one."""
    began: int = 0
    """The line of the log. Order is judged by lines, not by clocks."""
    ended: float = inf
    is_accepted: bool | None = None
    """None until the receiver has answered."""


def write(folder: Path, what: str, **facts) -> None:
    line = json.dumps({"what": what, "at": time.time(), **facts}, default=vars) + "\n"
    file = os.open(folder / "log", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    try:
        os.write(file, line.encode())
    finally:
        os.close(file)


@dataclass
class Log:
    folder: Path
    calls: dict[str, Call] = field(default_factory=dict)
    accepted: set[int] = field(default_factory=set)
    """Ids of jobs."""
    lines: int = 0
    _notes: list[dict] = field(default_factory=list)
    _offset: int = 0

    def read(self) -> None:
        """Takes in the lines that are new and complete."""
        with (self.folder / "log").open("rb") as file:
            file.seek(self._offset)
            text = file.read()
        text = text[: text.rfind(b"\n") + 1]
        self._offset += len(text)
        for line in text.splitlines():
            self.add(json.loads(line))

    def add(self, entry: dict) -> None:
        self.lines += 1
        if entry["what"] == "call":
            call = Call(**entry["call"])
            call.jobs, call.began = [Job(**job) for job in entry["call"]["jobs"]], self.lines
            self.calls[call.id] = call
        elif entry["what"] == "answer":
            call = self.calls[entry["call"]]
            call.ended, call.is_accepted = self.lines, entry["is_accepted"]
            if call.is_accepted:
                self.accepted.update(job.id for job in call.jobs)
        else:
            self._notes.append({**entry, "line": self.lines})

    def notes(self, what: str, **facts) -> list[dict]:
        """The lines that are neither a call nor an answer."""
        return [note for note in self._notes if note.items() >= {"what": what, **facts}.items()]
