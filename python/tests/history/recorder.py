"""Makes the calls of one process and writes each down: when it is made, and when answered."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import Any, LiteralString

import psycopg
from psycopg.conninfo import make_conninfo

TIMEOUTS = "-c statement_timeout=30s -c lock_timeout=20s"


class Lost(Exception):
    """The answer did not come: nobody knows whether the call took effect."""


class Refused(Exception):
    """The call failed and had no effect."""

    def __init__(self, sqlstate: str) -> None:
        super().__init__(sqlstate)
        self.sqlstate = sqlstate


class Recorder:
    """Appends to the file of one process; a line that was written survives a kill -9."""

    def __init__(self, file: Path, process: str) -> None:
        self.process = process
        self._file = os.open(file, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
        self._numbers = count()

    def made(self, name: str, args: dict[str, Any], tx: str | None = None) -> int:
        number = next(self._numbers)
        self._write(n=number, process=self.process, name=name, args=args, tx=tx, begin=time.time())
        return number

    def answered(self, number: int, result: Any = None, error: str | None = None) -> None:
        self._write(n=number, end=time.time(), result=result, error=error)

    def _write(self, **part: Any) -> None:
        os.write(self._file, json.dumps(part).encode() + b"\n")


class Caller:
    """A connection that is made anew whenever it breaks; `folder` says where the server is."""

    def __init__(self, folder: Path, process: str) -> None:
        self.folder = folder
        self.recorder = Recorder(folder / f"{process}.jsonl", process)
        self._conn: psycopg.Connection[Any] | None = None
        self._transactions = count()
        self.tx: str | None = None
        # The isolation level, chosen anew for each connection.
        self.level: Callable[[], str] = lambda: "read committed"
        self.user: str | None = None

    def is_over(self, what: str = "stop") -> bool:
        return (self.folder / what).exists()

    def call(
        self, name: str, query: LiteralString, params: Any, args: dict[str, Any] | None = None
    ) -> list[list[Any]]:
        """Makes a call and returns its rows. Raises Lost or Refused."""
        self._connected()
        number = self.recorder.made(name, args or {}, self.tx)
        rows = self._made([number], query, params)
        if name in PLAIN:
            self.recorder.answered(number)
        elif name in SINGLE:
            self.recorder.answered(number, rows[0][0] if rows else None)
        else:
            self.recorder.answered(number, rows)
        return rows

    def claim_announced(self, lease, args):
        """Registers, and claims from the lanes of its job types as if they had been announced."""
        self._connected()
        worker, types = self.recorder.process, args["job_types"]
        pairs = [{"queue": queue, "job_type": one} for queue in args["queues"] for one in types]
        self._made(
            [],
            "select pgbaton.wait_for_subscriptions(%s, %s, take_turns => true, filter_id => 1)",
            [worker, json.dumps(pairs)],
        )
        lanes = self._made(
            [], "select * from public.announced_lanes(%s, %s)", [args["queues"], types]
        )
        number = self.recorder.made("claim_job_batch", args | {"announced": True}, self.tx)
        rows = self._made(
            [number],
            "select id, queue, singleton_key, attempt, lease_token,"
            " extract(epoch from lease_until)::float8"
            " from pgbaton.claim_announced(%s, 1, %s::integer[], %s,"
            " make_interval(secs => %s)) where kind = 'claimed'",
            [worker, [lane for (lane,) in lanes], args["size"], lease],
        )
        self.recorder.answered(number, rows)
        return rows

    def complete_announced(self, job, token, result):
        """Whether it was stored. A refusal gives no verdict."""
        self._connected()
        args = {"jobs": [job], "token": token, "outcome": "announced"}
        number = self.recorder.made("complete_jobs", args, self.tx)
        query = "select is_stored from pgbaton.complete_announced(%s, %s, %s)"
        [[is_stored]] = self._made([number], query, [job, token, result])
        self.recorder.answered(number, [[job, "ok"]] if is_stored else [])
        return is_stored

    def claim_key_batches(self, worker, lease, per_key, args):
        """Recorded as a claim whose rows end with the ids of the jobs reserved behind them."""
        self._connected()
        number = self.recorder.made("claim_job_batch", args, self.tx)
        subscriptions = json.dumps([{"queue": queue} for queue in args["queues"]])
        batches = []
        for is_reserved, *row in self._made(
            [number],
            "select is_reserved, id, queue, singleton_key, attempt, lease_token,"
            " extract(epoch from lease_until)::float8"
            " from pgbaton.report_and_claim('[]', %s, %s, '{}', %s, make_interval(secs => %s), %s)"
            " where kind = 'claimed'",
            [worker, subscriptions, args["size"], lease, per_key],
        ):
            if is_reserved and batches:  # one before its holder is left for the checker to refuse
                batches[-1].append(row[0])
            else:
                batches.append(row)
        self.recorder.answered(number, batches)
        return batches

    def report(self, outcomes, token):
        """One call with an outcome by job id, recorded as a call for each kind of outcome."""
        self._connected()
        calls = {
            self.recorder.made(name, {"jobs": jobs, "token": token}, self.tx): jobs
            for kind, name in RECORDED_AS.items()
            if (jobs := [job for job in outcomes if outcomes[job] == kind])
        }
        sent = [
            {"job_id": job, "lease_token": token, "outcome": kind, "error_message": "no"}
            for job, kind in outcomes.items()
        ]
        query = "select id, verdict from pgbaton.report_and_claim(%s)"
        rows = self._made(list(calls), query, [json.dumps(sent)])
        for number, jobs in calls.items():
            self.recorder.answered(number, [row for row in rows if row[0] in jobs])

    def report_and_claim(self, outcomes, lease, args):
        """The call of a Worker, recorded as a call for each token and outcome, and a claim.

        outcomes: a token and an outcome by job id; those with `id` go into completed_ids.
        """
        self._connected()
        groups = {}
        for job, token_and_kind in outcomes.items():
            groups.setdefault(token_and_kind, []).append(job)
        calls = {
            self.recorder.made(
                RECORDED_AS[kind], {"jobs": jobs, "token": token, "outcome": kind}, self.tx
            ): jobs
            for (token, kind), jobs in groups.items()
        }
        claims = self.recorder.made("claim_job_batch", args, self.tx)
        ids = [job for job, (_, kind) in outcomes.items() if kind == "id"]
        fields = {"completed": {"result": 1}, "failed": {"error_message": "no"}}
        sent = [
            {"job_id": job, "lease_token": token, "outcome": kind, **fields.get(kind, {})}
            for job, (token, kind) in outcomes.items()
            if kind != "id"
        ]
        types = [{"job_type": name} for name in args.get("job_types", ())] or [{}]
        rows = self._made(
            [*calls, claims],
            "select kind, verdict, id, queue, singleton_key, attempt, lease_token,"
            " extract(epoch from lease_until)::float8"
            " from pgbaton.report_and_claim(%s, %s, %s, batch_size => %s, claim_ahead => %s,"
            " lease => make_interval(secs => %s), completed_ids => %s, completed_tokens => %s,"
            " max_wait => %s, filter_id => 1, lane_ids => %s::integer[])",
            [
                json.dumps(sent),
                self.recorder.process,
                json.dumps([{"queue": queue, **t} for queue in args["queues"] for t in types]),
                args["size"],
                args["ahead"],
                lease,
                ids,
                [outcomes[job][0] for job in ids],
                args.get("max_wait"),
                args.get("lane_ids"),
            ],
        )
        verdicts = dict.fromkeys(ids, "ok")
        verdicts |= {row[2]: row[1] for row in rows if row[0] in ("reported", "refused")}
        for number, jobs in calls.items():
            self.recorder.answered(number, [[job, verdicts[job]] for job in jobs])
        claimed = [row[2:] for row in rows if row[0] == "claimed"]
        self.recorder.answered(claims, claimed)
        return claimed

    def _made(self, numbers: list[int], query: LiteralString, params: Any) -> list[list[Any]]:
        conn = self._connected()
        try:
            cursor = conn.execute(query, params)
            return [list(row) for row in cursor.fetchall()] if cursor.description else []
        except psycopg.Error as error:
            if is_unsure(error, conn):
                self.drop()
                raise Lost from error
            for number in numbers:
                self.recorder.answered(number, str(error).splitlines()[0], error.sqlstate or "?")
            raise Refused(error.sqlstate or "?") from error

    def begin(self, isolation: str = "read committed") -> None:
        try:
            self._connected().execute(f"begin isolation level {isolation}".encode())
        except psycopg.OperationalError as error:
            self.drop()
            raise Lost from error
        self.tx = f"{self.recorder.process}/{next(self._transactions)}"

    def end(self, how: LiteralString) -> None:
        """Ends the transaction: `commit` or `rollback`."""
        try:
            self.call(how, how, None)
        finally:
            self.tx = None

    def drop(self) -> None:
        """Closes the connection; the next call makes another."""
        if self._conn is not None:
            self._conn.close()
        self._conn = None
        self.tx = None

    def sleep(self, channel: str, seconds: float) -> bool:
        """Waits for a notification on the channel, which the connection listens to; if it came."""
        conn = self._connected()
        try:
            return any(n.channel == channel for n in conn.notifies(timeout=seconds, stop_after=1))
        except psycopg.OperationalError as error:
            self.drop()
            raise Lost from error

    def _connected(self) -> psycopg.Connection[Any]:
        if self._conn is not None and self.tx is not None:
            return self._conn  # never quietly another one within a transaction
        who = {"user": self.user} if self.user else {}
        while self._conn is None or self._conn.closed:
            level = self.level().replace(" ", "\\ ")
            try:
                self._conn = psycopg.connect(
                    make_conninfo((self.folder / "dsn").read_text(), **who),
                    autocommit=True,
                    connect_timeout=10,
                    options=f"{TIMEOUTS} -c default_transaction_isolation={level}",
                    application_name=self.recorder.process,
                )
            except psycopg.OperationalError:  # the server is coming up again
                if self.is_over("abandon"):
                    raise
                time.sleep(0.05)
        return self._conn


# The call that has the effect of an outcome of report_and_claim.
RECORDED_AS = {
    "id": "complete_jobs",
    "completed": "complete_jobs",
    "failed": "fail_jobs",
    "released": "release_jobs",
    "unstarted": "release_jobs",
}
# What is written down of an answer: nothing, the first value, else all rows.
PLAIN = ("commit", "rollback", "enqueue_job", "enqueue_jobs", "enqueue_batch", "run_maintenance")
SINGLE = ("fail_job", "complete_claim", "cancel_jobs", "reset_running_jobs")


def is_unsure(error: psycopg.Error, conn: psycopg.Connection[Any]) -> bool:
    """The connection is gone or going: a commit may have been made that was not answered."""
    state = error.sqlstate or ""
    return conn.closed or conn.broken or state == "" or state.startswith(("08", "57P"))
