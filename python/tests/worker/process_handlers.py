"""Handlers that run in a process of their own, which imports them from here."""

from __future__ import annotations

import asyncio
import mmap
import multiprocessing
import os
import signal
import subprocess
import sys
import threading
from contextvars import ContextVar
from pathlib import Path
from types import ModuleType
from typing import Any

import psycopg

from pgbaton import Client, Fail, Retry, RunningJob, Snooze

KNOWN: ContextVar[int | None] = ContextVar("known")


def report_for_ever(job: RunningJob) -> None:
    while True:
        job.report_progress(77, "of another job")


def work(job: RunningJob) -> Any:
    """Does what the payload says."""
    what = job.payload
    if what == "pid":
        return os.getpid()
    if what == "raise":
        raise ValueError("no\0pe")
    if what == "exit":
        sys.exit(3)
    if what == "die":
        os._exit(7)
    if what == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    if what == "flood":
        return len(bytearray(4 << 30))
    if what == "hang":
        job.report_progress(50, "hanging")
        threading.Event().wait()
    if what == "leave a program":
        subprocess.Popen(["sleep", "60"], close_fds=False)
        job.report_progress(50, "hanging")
        threading.Event().wait()
    if what == "give up":
        only_here = ModuleType("only_here")
        sys.modules["only_here"] = only_here
        kind = type("GaveUp", (Fail,), {"__module__": "only_here"})
        vars(only_here)["GaveUp"] = kind
        raise kind("no such house")
    if what == "leave a thread":
        threading.Thread(target=report_for_ever, args=[job], daemon=True).start()
        return "x" * 1_000_000
    if what == "listen":
        threading.Event().wait(2.5)
    if what == "remember":
        return [KNOWN.get(None), KNOWN.set(job.id)][0]
    if what == "set":
        return {1, 2}
    return job.attempt


def start_program(job):
    with subprocess.Popen(["sleep", "100"]) as program:
        job.report_progress(current_stage=f"{os.getpid()} {program.pid}")


def signal_programs(job):
    codes = []
    for number, prepare in [(signal.SIGINT, None), (signal.SIGTERM, None), (signal.SIGTERM, int)]:
        program = subprocess.Popen(["sleep", "10"], preexec_fn=prepare)
        program.send_signal(number)
        codes.append(program.wait())
    forked = multiprocessing.get_context("fork").Process(target=threading.Event().wait, args=[10])
    forked.start()
    forked.terminate()
    forked.join()
    return [*codes, forked.exitcode]


def pause_if_asked(job):
    if job.payload:
        raise Snooze("1 hour", pause=job.payload)
    return job.tenant


async def request(what):
    errors = {
        "snooze": Snooze("1 hour"),
        "fail": Fail("gone"),
        "rule": ConnectionError(),
        "bug": ValueError("no such street"),
    }
    raise errors[what]


async def in_task_group(job):
    async with asyncio.TaskGroup() as group:
        group.create_task(request(job.payload))
        group.create_task(asyncio.Event().wait())


def in_own_loop(job):
    asyncio.run(in_task_group(job))


def check(kind, number):
    try:
        raise {"ValueError": ValueError, "Fail": Fail, "Retry": Retry}[kind](f"problem {number}")
    except Exception as error:
        error.add_note(f"note {number}")
        return error


def refuse(job):
    """Raises a nested group with one member for each class that the payload names."""
    problems = [check(kind, number) for number, kind in enumerate(job.payload)]
    group = ExceptionGroup("invoice 17 was refused", [ExceptionGroup("the positions", problems)])
    group.add_note("note of the group")
    raise group


def in_chunks(job):
    with Path(job.payload["log"]).open("a") as log:
        log.write(".")
        if log.tell() < job.payload["chunks"]:
            raise Snooze("0 seconds")


KEPT = []


def call_service(answer):
    """Ends with an error that mentions memory, although no allocation has failed."""
    text = "CUDA out of memory"
    raise {"rule": KeyError, "fail": Fail}.get(answer, RuntimeError)(text)


def allocate(job):
    """Keeps and then uses some MB of address space, and logs the call."""
    with Path(job.payload["log"]).open("a") as calls:
        print(job.id, file=calls)
    try:
        if keep := job.payload.get("keep"):
            KEPT.append(mmap.mmap(-1, keep << 20))
        bytes(job.payload.get("use", 0) << 20)
        if answer := job.payload.get("answer"):
            call_service(answer)
        return os.getpid()
    except MemoryError:
        match job.payload.get("then"):
            case "wrap":
                raise Fail("too large") from None
            case "crash":
                os.kill(os.getpid(), signal.SIGKILL)
            case None:
                raise
    raise ValueError("unreadable")


def complete_itself(job):
    with psycopg.connect(job.payload["dsn"]) as conn:
        Client(connection=conn).complete_job(job.id, job.payload["stored"], job.lease_token)
    if job.payload["returned"] == "raise":
        raise MemoryError("no room for the receipt")
    return job.payload["returned"]
