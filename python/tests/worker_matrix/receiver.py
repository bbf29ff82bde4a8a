"""What the handlers call. It runs in the workers, and the test steers it through files.

`state` says how it answers. `gate` is locked by the test, and whatever is to take long waits for
that lock. `trap` lets one call strike.
"""

from __future__ import annotations

import asyncio
import ctypes
import fcntl
import json
import os
import signal
import threading
import time
import uuid
from collections import Counter, defaultdict
from datetime import timedelta
from pathlib import Path

from pgbaton import Retry, Snooze
from worker_matrix.log import Call, Job, write
from worker_matrix.modes import Mode


class Receiver:
    def __init__(self, folder: Path, mode: Mode, worker: str, worker_pid: int) -> None:
        self._folder, self._worker, self._worker_pid = folder, worker, worker_pid
        self._shows_mode = next(iter(mode.signs.values()))
        self._lock = threading.Lock()
        self._running = 0
        self._last_key, self._in_a_row = None, 0
        self._claims = defaultdict(Counter)

    def send(self, jobs) -> None:
        call, state = self._begin(jobs)
        if self._springs_trap(call, state):
            self._strike(state)
        time.sleep(state["seconds"])
        self._answer(call, state)

    async def send_async(self, jobs) -> None:
        call, state = self._begin(jobs)
        if self._springs_trap(call, state):
            if state["trap"] == "wait":
                await asyncio.to_thread(self.wait_at_gate)
            else:
                self._strike(state)
        await asyncio.sleep(state["seconds"])
        self._answer(call, state)

    def wait_at_gate(self, flock=fcntl.flock) -> None:
        with (self._folder / "gate").open() as gate:
            flock(gate.fileno(), fcntl.LOCK_SH)

    def _begin(self, jobs) -> tuple[Call, dict]:
        now = time.time()
        with self._lock:
            self._running += 1
            key = jobs[0].singleton_key
            self._in_a_row = self._in_a_row + 1 if key == self._last_key else 1
            self._last_key = key
            for job in jobs:
                self._claims[job.claimed_at][job.singleton_key] += 1
            call = Call(
                id=uuid.uuid4().hex,
                worker=self._worker,
                jobs=[as_seen(job, now) for job in jobs],
                at=now,
                handler=int(jobs[0].job_type),
                place=self._place(),
                in_a_row=self._in_a_row,
                at_once=self._running,
                keys_of_claim=len(self._claims[jobs[0].claimed_at]),
                jobs_of_key=max(self._claims[job.claimed_at][job.singleton_key] for job in jobs),
            )
        write(self._folder, "call", call=call)
        return call, json.loads((self._folder / "state").read_bytes())

    def _place(self) -> str:
        if os.getpid() != self._worker_pid:
            return "process"
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            return "thread"
        return "loop"

    def _springs_trap(self, call: Call, state: dict) -> bool:
        if not state["trap"] or not self._shows_mode(call):
            return False
        try:
            (self._folder / "trap").unlink()
        except FileNotFoundError:
            return False
        write(self._folder, "struck", call=call.id)
        return True

    def _strike(self, state: dict) -> None:
        trap = state["trap"]
        if trap == "suspend":
            os.kill(self._worker_pid, signal.SIGSTOP)
        elif trap == "keep the GIL":
            self.wait_at_gate(ctypes.PyDLL(None).flock)
        elif trap == "pause the tenant":
            state["answer"] = trap
        else:
            self.wait_at_gate()

    def _answer(self, call: Call, state: dict) -> None:
        error = None
        if state["answer"] == "down":
            error = ConnectionError("connection refused")
        elif state["answer"] == "429":
            error = Retry("status 429", after=timedelta(seconds=1))
        elif state["answer"] == "pause the tenant":
            error = Snooze(timedelta(hours=1), pause="tenant")
        elif any(job.key == state["bad_key"] for job in call.jobs):
            error = ValueError("a job is malformed")
        with self._lock:
            self._running -= 1
        write(self._folder, "answer", call=call.id, is_accepted=error is None)
        if error:
            raise error


def as_seen(job, now: float) -> Job:
    return Job(
        id=job.id,
        key=job.singleton_key,
        attempt=job.attempt,
        lease=(job.lease_until - job.claimed_at).total_seconds(),
        run_at=job.run_at and job.run_at.timestamp(),
        age=now - job.created_at.timestamp(),
        tenant=job.tenant,
    )
