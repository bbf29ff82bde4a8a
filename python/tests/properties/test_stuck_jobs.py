"""Every live job either runs without help, or is reported and freed by the advice for it."""

from __future__ import annotations

import json
import re

import psycopg
import pytest
from invariants import assert_sound, empty
from sampling import IS_PROOF, seeded
from sessions import Clock

POLICIES = [*["standard", "fifo"] * 3, "short", "singleton", "stately", "exclusive"]
CALL = re.compile(r"pgbaton\.(retry_job|skip_job|stop_waiting|resume_queue|resume_key)\(([^)]*)\)")
CHECK_OF = {
    "retry_job": "failed jobs",
    "skip_job": "failed jobs",
    "stop_waiting": "blocked jobs",
    "resume_queue": "paused jobs",
    "resume_key": "paused jobs",
}
REFUSALS = {"PB002", "PB003", "PB004", "PB006", "PB008", "PB012"}


class Scenario:
    """Random calls on two queues with few keys and dedup ids, so that features meet."""

    def __init__(self, conn, clock, random):
        self.conn, self.clock, self.random = conn, clock, random
        self.log = []
        self.queue_of = {}
        self.leases = {}
        self.values = 0
        self.last_run = {}  # the newest value of each dedup id that a worker has got
        self.has_changed_policy = False
        self.released = set()  # by stop_waiting
        self.policies = {queue: random.choice(POLICIES) for queue in "pq"}
        for queue, policy in self.policies.items():
            self.call(
                "create_queue(%s, %s, max_attempts => 2, retry_delay => '1 min', lease => '1 hour',"
                " retention => '30 days')",
                queue,
                policy,
            )
            if policy == "fifo":
                self.set_on_exhausted(queue)

    def rows(self, query, *args):
        return self.conn.execute(query, args or None).fetchall()

    def call(self, call, *args):
        self.log.append(f"{call} {args}")
        found = self.rows(f"select * from pgbaton.{call}", *args)  # noqa: S608
        self.log[-1] += f" -> {found}"
        return found

    def live(self, state=None):
        query = "select id from pgbaton.live_jobs where coalesce(state = %s, true) order by id"
        return [job for (job,) in self.rows(query, state)]

    def key(self):
        return self.random.choice("aab")

    # Steps: each takes a queue ----------------------------------------------------------------

    def request(self, known):
        self.values += 1
        job = {"payload": {"value": self.values}, "singleton_key": self.key()}
        kind = self.random.choice(["plain", "after", "after", "replace", "replace", "replace"])
        if kind == "replace":
            job["dedup_id"] = job["payload"]["id"] = self.random.choice("xy")
            job["on_duplicate"] = "replace"
        elif kind == "after" and known:
            job["after"] = self.random.sample(known, self.random.randint(1, min(3, len(known))))
            job["on_failed"] = self.random.choice(["wait", "wait", "wait", "cancel", "run"])
        if self.random.random() < 0.15:
            job["debounce" if kind == "replace" else "delay"] = "5 min"
        return job

    def enqueue(self, queue):
        known = [*self.queue_of][-6:]
        jobs = [self.request(known) for _ in range(self.random.choice([1, 1, 3]))]
        for _, job, _ in self.call("enqueue_jobs(%s, %s)", queue, json.dumps(jobs)):
            if job is not None:
                self.queue_of[job] = queue

    def claim(self, queue, size=2):
        claimed = self.rows(
            "select id, lease_token, payload"
            " from pgbaton.claim_job_batch('w', %s, batch_size => %s)",
            queue and [queue],
            size,
        )
        self.log.append(f"claim {queue} -> {claimed}")
        for job, token, payload in claimed:
            self.leases[job] = token
            if job in self.released:
                continue
            if "id" in payload:
                line = (self.queue_of[job], payload["id"])
                assert payload["value"] >= self.last_run.get(line, 0), "it was superseded"
                self.last_run[line] = payload["value"]
            parents = self.rows("select resolution from pgbaton.parent_outcomes(%s)", job)
            assert ("replaced",) not in parents, "it must wait for the replacement"
        return [job for job, _, _ in claimed]

    def report(self, _):
        if self.leases:
            job = self.random.choice(sorted(self.leases))
            how = self.random.choice([
                "complete_job(%s, null, %s)",
                "fail_job(%s, 'no', %s)",
                "fail_job(%s, 'no', %s, retryable => false)",
                "fail_job(%s, 'no', %s, retryable => false)",
                "release_jobs(array[%s::bigint], %s, '1 min')",
            ])  # fmt: skip
            self.call(how, job, self.leases.pop(job))

    def cancel(self, _):
        if live := self.live():
            self.call("cancel_jobs(job_ids => array[%s::bigint])", self.random.choice(live))

    def resolve(self, queue):
        if failed := self.live("failed"):
            job = self.random.choice(failed)
            queue = self.queue_of[job]
            how = self.random.choice(["retry_job", "retry_job", "skip_job", "delete_job", "", None])
            if how:
                self.call(how + "(%s, %s)", queue, job)
            elif how is None:
                self.call("retry_jobs(%s)", queue)
            else:
                self.queue_of[self.call("requeue_dead_job(%s)", job)[0][0]] = queue

    def pause(self, queue):
        how = self.random.choice(["pause", "resume"])
        if self.random.random() < 0.4:
            self.call(how + "_queue(%s)", queue)
        else:
            self.call(how + "_key(%s, %s)", queue, self.key())

    def limit(self, queue):
        limits = ["", ", max_running => 1", ", rate_count => 2, rate_interval => '1 min'"]
        if self.policies[queue] in ("fifo", "singleton"):
            limits.append(", key_rate_count => 1, key_rate_interval => '1 min'")
        if self.policies[queue] == "singleton":
            limits.append(", key_limit => 2")
        self.call(f"set_queue_limits(%s{self.random.choice(limits)}, reset => '{{all}}')", queue)

    def set_on_exhausted(self, queue):
        how = self.random.choice(["block", "continue"])
        self.call("update_queue(%s, on_exhausted => %s)", queue, how)

    def change_policy(self, queue):
        policy = self.policies[queue]
        self.has_changed_policy |= policy in ("standard", "fifo")
        if policy == "fifo" and self.random.random() < 0.6:
            self.set_on_exhausted(queue)
        elif policy in ("standard", "fifo"):
            self.call("set_queue_limits(%s, reset => '{all}')", queue)
            self.call("set_fifo_mode(%s, %s, force => true)", queue, policy == "standard")
            self.policies[queue] = "fifo" if policy == "standard" else "standard"

    def clean_up(self, queue):
        self.call(self.random.choice([
            f"purge_dead_jobs('{queue}')",
            f"purge_dead_jobs('{queue}', force => true)",
            f"reset_fifo_key('{queue}', '{self.key()}', 'test')",
            f"""act_on_jobs('erase', '{{"queue": "{queue}"}}')""",
            "cleanup_expired_jobs('1 hour')",
            "run_maintenance()",
        ]))  # fmt: skip

    def pass_time(self, _):
        step = self.random.choice(["2 min", "2 min", "10 min", "2 hours"])
        self.log.append(f"advance {step}")
        self.clock.advance(step)

    def play(self, steps):
        weights = {
            self.enqueue: 9, self.claim: 6, self.report: 6, self.cancel: 1, self.resolve: 2,
            self.pause: 1, self.limit: 1, self.change_policy: 1, self.clean_up: 1,
            self.pass_time: 1,
        }  # fmt: skip
        for step in self.random.choices([*weights], [*weights.values()], k=steps):
            try:
                step(self.random.choice("pq"))
            except psycopg.Error as error:
                if error.sqlstate not in REFUSALS:
                    raise

    # The property -----------------------------------------------------------------------------

    def drain(self):
        """What workers and time achieve without an operator."""
        idle = 0
        while idle < 2 and self.live():
            self.clock.advance("2 hours")
            self.leases.clear()
            self.rows("select pgbaton.run_maintenance()")
            idle += 1
            while (claimed := self.claim(None, 50)) or self.rows(
                "select from pgbaton.baton_release limit 1"
            ):
                for job in claimed:
                    idle = 0
                    self.rows("select pgbaton.complete_job(%s, null, %s)", job, self.leases[job])

    def reported(self):
        found = self.rows("select check_name from pgbaton.health() where status <> 'ok'")
        return {name for (name,) in found} & {*CHECK_OF.values()}

    def advice(self, job):
        [(why,)] = self.rows("select pgbaton.why_not_running(%s)", job)
        self.log.append(why)
        return set(CALL.findall(why)), "cycle" in why

    def follow_advice(self):
        self.drain()
        while live := self.live():
            reported = self.reported()
            advice = {job: self.advice(job)[0] for job in live}
            for job, calls in advice.items():
                assert {CHECK_OF[name] for name, _ in calls} & reported, f"{job} is stuck unseen"
            job = self.random.choice(live)
            name, arguments = self.random.choice(sorted(advice[job]))
            self.call(f"{name}({arguments})")
            if name == "stop_waiting":
                self.released.add(int(arguments.rpartition("=>")[2]))
            self.drain()
            calls, has_cycle = self.advice(job)
            assert (name, arguments) not in calls, "the call did not help"
            if name != "retry_job" and not has_cycle:  # a retried job queues again
                new = {call for call in calls - advice[job] if call[0] != "retry_job"}
                assert new == set(), "the first answer left out a cause"
        assert self.reported() == set()


@pytest.fixture(scope="module")
def stopped_clock(shared):
    with Clock(shared) as clock:
        yield clock


@pytest.mark.parametrize("number", range(300 if IS_PROOF else 6))
def test_following_the_advice_empties_the_queues(shared, stopped_clock, number):
    empty(shared)
    shared.execute("update public.clock set instant = '2030-01-01 00:00+00'")
    scenario = Scenario(shared, stopped_clock, seeded(f"stuck jobs {number}"))
    try:
        scenario.play(60)
        if not scenario.has_changed_policy:  # jobs that ran under the old one hold no key
            assert_sound(shared)
        scenario.follow_advice()
    except Exception as error:
        error.add_note("\n".join(scenario.log))
        raise
    assert_sound(shared)
