"""Random histories, with each list of jobs given to enqueue_jobs whole or one job at a time."""

from __future__ import annotations

import random
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, LiteralString

import psycopg
import pytest
from invariants import empty
from psycopg.types.json import Jsonb
from sessions import Clock, Session

POLICIES = ["standard", "fifo", "singleton", "short", "stately", "exclusive"]
Job = dict[str, Any]

STATES: LiteralString = """
    select j.payload, j.state, j.resolution, nullif(j.run_at, 'infinity') - pgbaton._now()
    from pgbaton.jobs as j where j.queue = %s order by j.id
"""
DETAILS: LiteralString = """
    select g.priority, g.singleton_key, g.dedup_id,
        nullif(g.expires_at, '2000-01-01 00:00Z') - pgbaton._now(),
        nullif(g.run_at, 'infinity') - pgbaton._now(),
        array(select d.waits_for from pgbaton.job_dependencies(i.id) as d where d.job_id = i.id)
    from unnest(%s::bigint[]) as i (id), pgbaton.get_job(i.id) as g
"""
REPLACED_BY: LiteralString = """
    select job_id, (result ->> 'replaced_by')::bigint from pgbaton.job_outcomes(%s::bigint[])
    where resolution = 'replaced' order by job_id
"""


@dataclass
class Queue:
    """Jobs are known by their payloads, which are the same whenever a history is run."""

    db: Session
    queue: str
    is_bulk: bool
    ids: dict[int, int] = field(default_factory=dict)
    tokens: dict[int, int] = field(default_factory=dict)

    def name(self, job_id: int | None) -> int | None:
        return next((name for name, known in self.ids.items() if known == job_id), None)

    def call(self, jobs: list[Job]) -> list[tuple[int | None, str]]:
        return self.db.rows(
            "select job_id, outcome from pgbaton.enqueue_jobs(%s, %s)", self.queue, Jsonb(jobs)
        )

    def one_by_one(self, jobs: list[Job]) -> list[tuple[int | None, str]]:
        answers: list[tuple[int | None, str]] = []
        for job in jobs:
            if parents := [answers[n - 1][0] for n in job.pop("after_ordinals", [])]:
                # A rejected parent is an error only for a job that is added.
                job["after"] = job.get("after", []) + [parent or 0 for parent in parents]
            answers += self.call([job])
        return answers

    def enqueue(self, jobs: list[Job]) -> list[tuple[int | None, str]] | None:
        """The job and outcome of each request; None if any is refused with an error."""
        jobs = [
            job | ({"after": [self.ids[n] for n in job["after"]]} if "after" in job else {})
            for job in jobs
        ]
        try:
            with self.db.conn.transaction():
                answers = self.call(jobs) if self.is_bulk else self.one_by_one(jobs)
        except psycopg.Error as error:
            if error.sqlstate not in ("PB002", "PB003", "PB006", "22023"):
                raise
            return None
        for job, (job_id, outcome) in zip(jobs, answers, strict=True):
            if job_id is not None and outcome != "duplicate":
                self.ids[job["payload"]] = job_id
        return [(self.name(job_id), outcome) for job_id, outcome in answers]

    def claim(self, size: int) -> list[int | None]:
        claimed = self.db.claim(self.queue, size)
        self.tokens |= claimed
        return [self.name(job_id) for job_id in claimed]

    def end(self, name: int, how: LiteralString) -> None:
        job_id = self.ids[name]
        self.db.rows(how, id=job_id, token=self.tokens.get(job_id))

    def details(self, jobs: list[Job]) -> list[tuple[Any, ...]]:
        ids = [self.ids[job["payload"]] for job in jobs if job["payload"] in self.ids]
        return [(*row, [*map(self.name, parents)]) for *row, parents in self.db.rows(DETAILS, ids)]

    def replacements(self) -> list[list[int | None]]:
        return [[*map(self.name, row)] for row in self.db.rows(REPLACED_BY, [*self.ids.values()])]


ENDS: list[LiteralString] = [
    *["select pgbaton.complete_jobs(array[%(id)s::bigint], lease_token => %(token)s)"] * 3,
    "select pgbaton.fail_job(%(id)s, 'no', %(token)s)",
    "select pgbaton.release_jobs(array[%(id)s::bigint], %(token)s)",
]
CANCEL: LiteralString = "select pgbaton.cancel_jobs(job_ids => array[%(id)s::bigint])"


def random_jobs(
    rng: random.Random, policy: str, first: int, known: list[int], replaces: bool
) -> list[Job]:
    jobs = []
    for n in range(rng.choice([2, 6, 14])):
        job: Job = {"payload": first + n}
        number = rng.randrange(16)
        if policy != "standard":
            job["singleton_key"] = str((number if rng.random() < 0.85 else number + 1) % 7)
        if rng.random() < 0.1:
            job["priority"] = 150
        job |= rng.choice([*[{}] * 5, {"delay": 0}, {"delay": 2}, {"delay": 30}])
        job |= rng.choice([*[{}] * 9, {"expires_in": 4}])
        if not {"delay", "expires_in"} & {*job} and not replaces and rng.random() < 0.1:
            job["expires_at"] = "2000-01-01"
        if replaces and (n == 0 or rng.random() < 0.7):
            job["on_duplicate"] = "replace"
            if policy in POLICIES[:3] or rng.random() < 0.7:
                job["dedup_id"] = str(number)
            if "delay" not in job and rng.random() < 0.3:
                job |= {"debounce": 3} | rng.choice([{}, {"max_wait": 4}])
        else:
            if rng.random() < 0.4:
                job["dedup_id"] = str(number if replaces else rng.randrange(first + 9))
                job["on_duplicate"] = "error" if rng.random() < 0.05 else "skip"
            if known and rng.random() < 0.3:
                job["after"] = rng.choices(known[-12:], k=rng.randint(1, 3))
            if n and rng.random() < 0.3:
                job["after_ordinals"] = rng.choices(range(1, n + 1), k=rng.randint(1, 2))
            if "after" in job or "after_ordinals" in job:
                job["on_failed"] = rng.choice(["wait", "cancel", "run"])
        jobs.append(job)
    return jobs


def history(
    queue: Queue, clock: Clock, policy: str, seed: int, replaces: bool
) -> Iterator[tuple[str, Any]]:
    """Runs a random history, and yields all that a user sees of it."""
    rng = random.Random(seed)  # noqa: S311
    running, seconds = set(), 0
    empty(queue.db.conn)
    queue.db.rows(
        "select pgbaton.create_queue(%s, %s, max_attempts => 2, retry_delay => '1 s',"
        " retry_backoff => false, lease => '1 hour')",
        queue.queue,
        policy,
    )
    for step in range(10):
        jobs = random_jobs(rng, policy, step * 100, list(queue.ids), replaces)
        yield "list", jobs
        yield "outcomes", queue.enqueue(jobs)
        yield "details", queue.details(jobs)
        yield "states", queue.db.rows(STATES, queue.queue)
        if rng.random() < 0.6:
            if policy in ("singleton", "stately"):  # the order in which keys pass batons is open
                claimed = sorted(queue.claim(100))
            else:
                claimed = queue.claim(rng.choice([1, 3, 100]))
            yield "claimed", claimed
            running |= {*claimed}
        for name in sorted(running):
            if rng.random() < 0.5:
                running.remove(name)
                queue.end(name, rng.choice(ENDS))
        if idle := sorted({*queue.ids} - running):
            queue.end(rng.choice(idle[-10:]), CANCEL)
        seconds += (pause := rng.choice([0, 1, 3]))
        clock.advance(f"{pause} s")
    yield "replacements", queue.replacements()
    clock.advance(f"{86400 - seconds} s")  # so that maintenance is due at the same steps again


@pytest.mark.parametrize("replaces", [False, True], ids=["parents", "replacements"])
@pytest.mark.parametrize("policy", POLICIES)
def test_a_list_equals_its_jobs_one_by_one(
    db: Session, clock: Clock, sound, policy: str, replaces: bool
) -> None:
    seed = POLICIES.index(policy)
    expected = list(history(Queue(db, "q", is_bulk=False), clock, policy, seed, replaces))
    seen = history(Queue(db, "q", is_bulk=True), clock, policy, seed, replaces)
    for step, wanted in zip(seen, expected, strict=True):
        print(step)
        assert step == wanted
    assert bool(expected[-1][1]) == replaces
    sound()
