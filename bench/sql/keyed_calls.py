"""The calls that bench/sql/keyed_cost.py measures, cut into slices that can take turns."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator, Sequence

from bench.server import Connection

Keys = Sequence[str | None]  # one for each job
Slices = Iterator[int]  # each step makes a few calls, and yields the number of their jobs

CLAIM = """
    select kind, verdict, id, lease_token, payload from pgbaton.report_and_claim(
        %s::jsonb, 'w', %s::jsonb, batch_size => %s::integer, key_batch_size => %s::integer
    )
"""
ENQUEUE_BATCH = """
    select pgbaton.enqueue_batch(%s, array_fill('{}'::jsonb, array[%s::integer]), %s::text[])
"""


class Queue:
    """A new queue. It checks that each job is completed, and in the order of its key."""

    def __init__(self, conn: Connection, is_keyed: bool) -> None:
        self._conn = conn
        self._name = f"cost-{uuid.uuid4().hex[:12]}"
        self._held: list[tuple[int, int]] = []  # id and lease token
        self._enqueued: dict[int, tuple[str | None, int]] = {}  # key and position, by id
        self._last_claimed: dict[str, int] = {}  # position, by key
        self.left = 0
        policy = "'fifo'" if is_keyed else "'standard'"
        conn.execute(f"select pgbaton.create_queue(%s, {policy})", (self._name,))

    @classmethod
    def filled(cls, conn: Connection, keys: Keys) -> Queue:
        queue = cls(conn, keys[0] is not None)
        finish(queue.enqueue_batches(keys, len(keys)))
        return queue

    def enqueue_each(self, keys: Keys) -> Slices:
        call = "select pgbaton.enqueue_job(%s, singleton_key => %s::text)"
        for part in chunks(keys, 50):
            for key in part:
                self._enqueue(call, (self._name, self._own(key)), [key])
            yield len(part)

    def enqueue_in_a_loop(self, jobs: int) -> None:
        """Jobs without keys, stored as if each had its own call."""
        call = "select pgbaton.enqueue_job(%s) from generate_series(1, %s::integer)"
        self._enqueue(call, (self._name, jobs), [None] * jobs)

    def enqueue_batches(self, keys: Keys, size: int) -> Slices:
        for part in chunks(keys, size):
            names = [self._own(key) for key in part] if part[0] else None
            self._enqueue(ENQUEUE_BATCH, (self._name, len(part), names), part)
            yield len(part)

    def work(self, batch_size: int, jobs: int | None = None, key_batch_size: int = 1) -> Slices:
        """Completes that many jobs, or all."""
        goal = 0 if jobs is None else max(self.left - jobs, 0)
        calls = max(2, 25 // max(1, batch_size * key_batch_size // 10))
        while self.left > goal:
            yield sum(
                self._report_and_claim(batch_size, key_batch_size)
                for _ in range(calls)
                if self.left > goal
            )

    def _own(self, key: str | None) -> str | None:
        """A name that no other queue uses for a key."""
        return key and f"{self._name[-4:]}-{key}"

    def _enqueue(self, call: str, values: Sequence[object], keys: Keys) -> None:
        for (job_id,), key in zip(self._conn.execute(call, values).fetchall(), keys, strict=True):
            self._enqueued[job_id] = key, len(self._enqueued)
        self.left += len(keys)

    def _report_and_claim(self, batch_size: int, key_batch_size: int) -> int:
        """Completes the jobs of the last claim, returns their number, and claims more."""
        outcomes = json.dumps([{"job_id": i, "lease_token": token} for i, token in self._held])
        wanted = json.dumps([{"queue": self._name}])
        rows = self._conn.execute(CLAIM, (outcomes, wanted, batch_size, key_batch_size)).fetchall()
        done = len(self._held)
        assert [row[1] for row in rows if row[0] == "reported"] == ["ok"] * done, rows
        self._held = [row[2:4] for row in rows if row[0] == "claimed"]
        for job_id, _ in self._held:
            key, position = self._enqueued[job_id]
            if key:
                assert self._last_claimed.get(key, -1) < position, f"{key} is out of order"
                self._last_claimed[key] = position
        self.left -= done
        assert self._held or not self.left, "jobs are left, but none was claimable"
        return done


def chunks(keys: Keys, size: int) -> list[Keys]:
    return [keys[first : first + size] for first in range(0, len(keys), size)]


def finish(slices: Slices) -> None:
    for _ in slices:
        pass
