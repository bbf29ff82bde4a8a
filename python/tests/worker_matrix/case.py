"""One cell of the matrix: its queue, its workers, and the steps that events are written in."""

from __future__ import annotations

import fcntl
import json
import os
import re
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

import psycopg

from pgbaton import Client
from worker_matrix.judge import Evidence, starts_ahead
from worker_matrix.log import Call, Log, write
from worker_matrix.modes import MAX_WAIT, Mode

KEYS, JOBS_OF_KEY = 100, 6
"""The size of one round of jobs."""
TENANTS = 5
DUE = datetime(2020, 1, 1, tzinfo=UTC)
"""The run_at of the jobs of a round."""
PATIENCE, MOST_PATIENCE = 90, 300
"""Seconds after which a wait fails: without a new line in the log, and in any case."""
WORKING = {"answer": "ok", "seconds": 0.001, "bad_key": None, "trap": None}
OF_A_TIMER = re.compile("run_maintenance|declare_schedule|scheduled_jobs|report_leftovers")


class Case:
    def __init__(self, mode: Mode, dsn: str, folder: Path, lease: float, max_attempts: int) -> None:
        self.mode, self.dsn, self.folder, self.lease = mode, dsn, folder, lease
        self.log = Log(folder)
        self.jobs: set[int] = set()
        self.bad_jobs: set[int] = set()
        self.periodic_runs_at_the_end = 0
        self._run_at: dict[int, float] = {}
        self._workers: dict[str, subprocess.Popen] = {}
        self._stopped: set[str] = set()
        self._gate = (folder / "gate").open("w")
        fcntl.flock(self._gate, fcntl.LOCK_EX)
        self.note("began")
        self.set_receiver()
        # An outage spares this connection, since it does not have pgbaton's application_name.
        self.conn = psycopg.connect(dsn, autocommit=True, application_name="matrix")
        self.client = Client(connection=self.conn)
        self.client.create_queue("chores")
        self.client.create_fifo_queue(
            "orders",
            lease=timedelta(seconds=lease),
            max_attempts=max_attempts,
            retry_delay=timedelta(seconds=1),
            retry_backoff=False,
        )
        self._tenants: list[dict] = [{}]
        if mode.tenant_limits is not None:
            self.use_tenants()
            self.client.set_tenant_limits("orders", **mode.tenant_limits, reset=["all"])

    def close(self) -> None:
        for process in self._workers.values():
            process.kill()
            process.wait()
        self._gate.close()
        self.conn.close()

    # Waiting

    def until(self, what: str, condition: Callable[[], Any]) -> Any:
        began = progressed = time.monotonic()
        while True:
            lines = self.log.lines
            self.log.read()
            if value := condition():
                return value
            for name, process in self._workers.items():
                assert process.poll() is None or (
                    name in self._stopped or process.returncode == 0
                ), f"the {name} worker crashed while the test waited for {what}"
            now = time.monotonic()
            if self.log.lines > lines:
                progressed = now
            assert now < min(progressed + PATIENCE, began + MOST_PATIENCE), (
                f"waited in vain for {what}"
            )
            time.sleep(min(0.02 + (now - began) / 10, 0.25))

    def until_accepted(self, what: str, jobs: Iterable[int]) -> None:
        wanted = set(jobs)
        self.until(what, lambda: wanted <= self.log.accepted)

    def under_backlog_until(self, what: str, condition: Callable[[], Any]) -> Any:
        def is_met():
            if not (value := condition()) and len(self.jobs - self.log.accepted) < 2 * KEYS:
                self.enqueue()
            return value

        return self.until(what, is_met)

    def has_had_its_turn(self, key: str) -> bool:
        """Whether the job of a key has started, or is known to break the rule of progress."""
        count, has_started = starts_ahead(self.log, key)
        return has_started or count > self.mode.most_starts_ahead

    def calls(self) -> list[Call]:
        return list(self.log.calls.values())

    def states(self, queue: str = "orders") -> dict[int, str]:
        query = "select id, state::text from pgbaton.jobs where queue = %s"
        return dict(self.conn.execute(query, [queue]).fetchall())

    def note(self, what: str, **facts) -> None:
        write(self.folder, what, **facts)

    # Jobs

    def use_tenants(self) -> None:
        """From now on, the keys of a round are divided among tenants. Each has one tag more than
        the one before."""
        self.client.set_tenant_mode("orders")
        self._tenants = [
            {"tenant": f"tenant {n}", "tags": [f"tag {tag}"]}
            for n in range(TENANTS)
            for tag in range(n + 1)
        ]

    def enqueue(self, keys: int = KEYS, each: int = JOBS_OF_KEY, name: str = "key") -> list[int]:
        """A round of jobs, in one transaction. Returns their ids."""
        ids, types = [], len(self.mode.handlers)
        if self.mode.has_one_key:
            keys, each = 1, keys * each // 3  # fewer, since each job takes a call
        with self.conn.transaction():
            shares = types * len(self._tenants)
            for share in range(min(shares, keys)):
                own = [f"{name} {n}" for n in range(share, keys, shares)] * each
                index, tenant = share % types, self._tenants[share // types]
                ids += self.client.enqueue_batch(
                    "orders", [None] * len(own), own, job_type=str(index), run_at=DUE, **tenant
                )
        self.jobs.update(ids)
        self._run_at.update(dict.fromkeys(ids, DUE.timestamp()))
        return ids

    def enqueue_one(self, key: str, **options) -> int:
        """A job for the mode's first handler, due now."""
        job = self.client.enqueue_job("orders", singleton_key=key, job_type="0", **options)
        self.jobs.add(job)
        return job

    def enqueue_errand(self, key: str, priority: int = 100, **payload) -> int:
        """A chore in the queue of the orders, with a job type of its own."""
        return self.client.enqueue_job("orders", payload, priority, key, "errand")

    def send_lone_job(self) -> None:
        """Returns when some worker has run a new job of a new key."""
        self.until_accepted("a lone job", [self.enqueue_one(f"lone {len(self.jobs)}")])

    def begin_chore(self, what: str, job_type: str = "", priority: int = 100, **payload) -> int:
        job = self.client.enqueue_job("chores", payload, job_type=job_type, priority=priority)
        self.until(f"{what} to start", lambda: self.log.notes("chore began", id=job))
        return job

    # The receiver

    def set_receiver(self, **state) -> None:
        """Without arguments it works normally."""
        (self.folder / "new state").write_text(json.dumps(WORKING | state))
        (self.folder / "new state").replace(self.folder / "state")

    def open_gate(self) -> None:
        fcntl.flock(self._gate, fcntl.LOCK_UN)

    def strike(self, trap: str) -> Call:
        """Springs a trap of receiver.py in a call that shows the mode. Returns that call."""
        self.enqueue(each=1, name="early")  # until the worker and its processes are up
        self.until_accepted("the first jobs", self.jobs)
        (self.folder / "trap").touch()
        self.set_receiver(trap=trap)
        sign = next(iter(self.mode.signs))
        (note,) = self.under_backlog_until(sign, lambda: self.log.notes("struck"))
        return self.log.calls[note["call"]]

    # Workers

    def start(
        self,
        name: str,
        has_chores: bool = False,
        periodic_task: dict | None = None,
        max_wait: float = MAX_WAIT,
        has_errands: bool = False,
        has_orders: bool = True,
        **options,
    ) -> None:
        """`options` replace those of the mode. `max_wait` is for handlers that have one."""
        setup = {
            "name": name,
            "dsn": self.dsn,
            "folder": str(self.folder),
            "mode": self.mode.name,
            "has_orders": has_orders,
            "has_chores": has_chores,
            "has_errands": has_errands,
            "periodic_task": periodic_task,
            "max_wait": max_wait,
            "options": options,
        }
        path = filter(None, [os.environ.get("PYTHONPATH"), str(Path(__file__).parents[1])])
        own = {"MATRIX_WORKER": json.dumps(setup), "PYTHONPATH": os.pathsep.join(path)}
        with (self.folder / f"{name}.out").open("w") as output:
            self._workers[name] = subprocess.Popen(
                [sys.executable, "-m", "worker_matrix.program"],
                env=os.environ | own,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def suspend_at_work(self, name: str) -> None:
        """Suspends the only worker at a moment at which it shows its mode."""
        self.strike("suspend")
        self._until_suspended(name)

    def suspend(self, name: str) -> None:
        self._workers[name].send_signal(signal.SIGSTOP)
        self._until_suspended(name)

    def _until_suspended(self, name: str) -> None:
        pid, flags = self._workers[name].pid, os.WSTOPPED | os.WNOHANG
        self.until(f"the {name} worker to be suspended", lambda: os.waitid(os.P_PID, pid, flags))

    def resume(self, name: str) -> None:
        self._workers[name].send_signal(signal.SIGCONT)

    def kill(self, name: str) -> None:
        self._stopped.add(name)
        self._workers[name].kill()
        self._workers[name].wait()
        self.note("killed", worker=name)

    def stop(self, name: str) -> None:
        """Stops it gracefully, also if it is suspended."""
        self.until(f"the {name} worker to start", lambda: self.log.notes("started", worker=name))
        self._workers[name].terminate()
        self.resume(name)
        self.until_exit(name)

    def until_exit(self, name: str) -> None:
        process = self._workers[name]
        self.until(f"the {name} worker to exit", lambda: process.poll() is not None)
        assert process.returncode == 0, f"the {name} worker exited with {process.returncode}"
        self.log.read()

    # The end

    def finish(self) -> Evidence:
        """Lets the remaining workers do all jobs. The oldest must then be back to normal: it shows
        its mode again, and has its usual connections."""
        self.log.read()
        earlier = len(self.log.calls)
        self._until_jobs_end()
        alive = [name for name in sorted(self._workers) if self._workers[name].poll() is None]
        for name in alive[1:]:
            self.stop(name)
        self.send_lone_job()
        self.note("settled", worker=alive[0])

        def is_shown(shows: Callable[[Call], bool]) -> bool:
            return any(shows(call) for call in self.calls()[earlier:] if call.worker == alive[0])

        for sign, shows in self.mode.signs.items():
            self.under_backlog_until(f"{sign}, after the event", partial(is_shown, shows))
        runs = len(self.log.notes("export")) + self.periodic_runs_at_the_end
        self.until("further periodic runs", lambda: len(self.log.notes("export")) >= runs)
        self._until_jobs_end()
        self.until("the worker to close its spare connections", self._has_usual_connections)
        self.stop(alive[0])
        return self.evidence()

    def last_statements(self) -> list[str]:
        """Of each connection that the workers have open."""
        query = """
            select query from pg_stat_activity
            where datname = current_database() and application_name like 'pgbaton%'
        """
        return [statement for (statement,) in self.conn.execute(query)]

    def _has_usual_connections(self) -> bool:
        """One for calls and one to listen. A busy machine may keep timers on a third."""
        statements = self.last_statements()
        return len(statements) <= 2 + any(map(OF_A_TIMER.search, statements))

    def _until_jobs_end(self) -> None:
        live = "select from pgbaton.live_jobs where queue = 'orders' and state <> 'failed' limit 1"
        self.until("all jobs to end", lambda: not self.conn.execute(live).rowcount)

    def describe(self) -> str:
        """For a failure. It also makes the workers print their stacks."""
        for process in self._workers.values():
            process.send_signal(signal.SIGUSR1)
        time.sleep(1)
        states = dict(Counter(self.states().values()))
        return f"The jobs are {states}. The log and the workers' output are in {self.folder}"

    def evidence(self) -> Evidence:
        self.log.read()
        query = "select id, state::text, attempt from pgbaton.jobs where queue = 'orders'"
        rows = self.conn.execute(query).fetchall()
        return Evidence(
            mode=self.mode,
            log=self.log,
            lease=self.lease,
            jobs=self.jobs,
            bad_jobs=self.bad_jobs,
            run_at=self._run_at,
            states={job: state for job, state, _ in rows},
            attempts={job: attempt for job, _, attempt in rows},
        )
