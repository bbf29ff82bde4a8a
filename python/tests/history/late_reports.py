"""A random history in which consumers of every interface report long after they have lost a job.

One process plays them all, and moves the clock to end leases. A report is recorded under the
delivery that it means, whatever the interface sent, so checker.py sees if it ended another one.
The command line is missing because it has no call that reports on an attempt.
"""

from __future__ import annotations

import random
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from itertools import count
from typing import Any

import psycopg
from checker import LIVE_AND_OPEN, Call, History, Job, Policies
from controller import JOBS
from serving import Served

from pgbaton import ClaimedJob, Client, InvalidState, LeaseLost
from pgbaton.testing import advance_clock

LEASE = timedelta(hours=1)
POLICIES = Policies(most_running=(("lull", 3),), most_started=(), most_started_of_a_key=())
QUEUES = ("block", "continue", "singleton", "shared", "lull")
WITH_PROOF = ("SQL", "client", "poll", "stream")
INTERFACES = (*WITH_PROOF, "SQL without a token", "client with an id")
ENDINGS = ("complete_job", "complete_job", "fail_job", "stop_job", "mark_job_unknown_stopped")


@dataclass
class Delivery:
    """number: stands for the token in the history. proof: the job, or the id of the message."""

    interface: str
    queue: str
    job_id: int
    number: int
    proof: ClaimedJob | str
    is_held: bool = True


class Run:
    """`seen` counts the reports by interface, lateness and answer."""

    def __init__(
        self, conn: psycopg.Connection[Any], client: Client, gateways: Sequence[Served], seed: int
    ) -> None:
        self.conn, self.client, self.gateways = conn, client, gateways
        self.dice = random.Random(seed)
        self.calls: list[Call] = []
        self.deliveries: list[Delivery] = []
        self.newest: dict[int, Delivery] = {}
        self.seen: Counter[tuple[str, str, str]] = Counter()
        self.numbers = count(1)
        self.skipped = 0.0
        make_queues(client)

    def now(self) -> float:
        return time.time() + self.skipped

    def play(self, steps: int) -> None:
        acts: list[Callable[[], None]] = [self.enqueue, self.take, self.report, self.stall]
        for act in self.dice.choices(acts, [3, 10, 8, 1], k=steps):
            act()

    def history(self) -> History:
        rows = self.conn.execute(JOBS, [list(LIVE_AND_OPEN)])
        return History(self.calls, [Job(*row) for row in rows], POLICIES)

    def enqueue(self) -> None:
        queue, uid, begin = self.dice.choice(QUEUES), str(next(self.numbers)), self.now()
        # The keys change, since a dead letter blocks its key for good.
        key = None if queue == "lull" else f"{len(self.calls) // 300} {self.dice.choice('ab')}"
        self.client.enqueue_job(queue, {"uid": uid, "key": key}, singleton_key=key)
        args = {"queue": queue, "jobs": [(uid, key)]}
        self.calls.append(Call("producer", "enqueue_job", begin, self.now(), args))

    def stall(self) -> None:
        advance_clock(self.client, 2 * LEASE)
        self.skipped += 2 * LEASE.total_seconds()
        for delivery in self.deliveries:
            delivery.is_held = False

    def take(self) -> None:
        interface, queue = self.dice.choice(INTERFACES), self.dice.choice(QUEUES)
        number, begin = next(self.numbers), self.now()
        proof: ClaimedJob | str
        if interface in ("poll", "stream"):
            if (message := self.message(interface, queue)) is None:
                return
            proof, value, attempt = message["id"], message["value"], message["attempts"]
            job_id = int(message["id"].partition("-")[0])
        else:
            if not (jobs := self.client.claim_job_batch(f"w{number}", [queue], batch_size=1)):
                return
            proof, job_id, value, attempt = jobs[0], jobs[0].id, jobs[0].payload, jobs[0].attempt
        row = [job_id, queue, value["key"], attempt, number, begin + LEASE.total_seconds()]
        args = {"queues": [queue], "size": 1}
        self.calls.append(Call(interface, "claim_job_batch", begin, self.now(), args, [row]))
        self.newest[job_id] = delivery = Delivery(interface, queue, job_id, number, proof)
        self.deliveries.append(delivery)
        if interface == "stream":  # released, so that its next delivery is of the same attempt
            [first] = self.client.first_deliveries(queue, [job_id])
            token = str(proof).partition("-")[2] or first.lease_token or 0
            self.client.release_jobs([job_id], int(token))
            delivery.is_held = False
            args = {"jobs": [job_id], "token": number}
            self.calls.append(Call(interface, "release_jobs", begin, None, args))

    def message(self, interface: str, queue: str) -> Any:
        gateway = self.dice.choice(self.gateways)
        if interface == "poll":
            return gateway.get(f"/{queue}/api/queue/poll")["message"]
        with gateway.listen(f"/{queue}/api/queue/listen?capacity=1") as stream:
            event = next(stream)
        assert event.name == "ping" or event.id == event.data["id"]
        return event.data

    def report(self) -> None:
        """Prefers a delivery whose job another consumer holds now."""
        overtaken = [d for d in self.deliveries if self.is_late(d) and self.is_taken(d)]
        held = [d for d in self.deliveries if d.is_held]
        if not (choice := self.dice.choice([overtaken, overtaken, held, self.deliveries])):
            return
        delivery = self.dice.choice(choice)
        self.deliveries.remove(delivery)
        name, send = self.sender(delivery)
        begin = self.now()
        is_accepted = send()
        args = {"job": delivery.job_id, "token": delivery.number}
        error = None if is_accepted else "PB004"
        self.calls.append(Call(delivery.interface, name, begin, self.now(), args, error=error))
        when = "late" if delivery in overtaken else "in time" if delivery.is_held else "other"
        self.seen[delivery.interface, when, "accepted" if is_accepted else "refused"] += 1
        delivery.is_held = delivery.is_held and not is_accepted

    def is_late(self, delivery: Delivery) -> bool:
        return self.newest[delivery.job_id] is not delivery

    def is_taken(self, delivery: Delivery) -> bool:
        return self.newest[delivery.job_id].is_held

    def sender(self, delivery: Delivery) -> tuple[str, Callable[[], bool]]:
        """The SQL function that the report amounts to, and a call that says if it was accepted."""
        if isinstance(delivery.proof, str):
            route, name = self.dice.choice([("ack", "complete_job"), ("nack", "fail_job")])
            return name, partial(self.post, f"/{delivery.queue}/api/queue/{route}", delivery.proof)
        name = self.dice.choice(ENDINGS)
        return name, partial(self.end, name, delivery.interface, delivery.proof)

    def post(self, path: str, message_id: str) -> bool:
        answer = self.dice.choice(self.gateways).ask("POST", path, json={"id": message_id})
        assert answer.status_code in (200, 409), answer.text
        return answer.status_code == 200

    def end(self, name: str, interface: str, job: ClaimedJob) -> bool:
        try:
            if interface.startswith("SQL"):
                token = job.lease_token if interface == "SQL" else None
                query = f"select pgbaton.{name}(%s, '1', %s)"
                self.conn.execute(query.encode(), [job.id, token])
            else:
                getattr(self.client, name)(job if interface == "client" else job.id, "1")
        except InvalidState, LeaseLost:
            return False
        return True


def make_queues(client: Client) -> None:
    settings: dict[str, Any] = {"max_attempts": 1000, "retry_delay": "0", "lease": LEASE}
    client.create_fifo_queue("block", **settings)
    client.create_fifo_queue("continue", on_exhausted="continue", **settings)
    client.create_queue("singleton", policy="singleton", **settings)
    client.create_queue("shared", policy="singleton", **settings)
    client.set_queue_limits("shared", key_limit=2)
    client.create_queue("lull", **settings)
    client.set_queue_limits("lull", max_running=3)
