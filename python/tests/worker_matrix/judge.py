"""The rules that hold in every cell. Each yields what breaks it, and is a pure function.

The plain worker keeps all of them without an allowance.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from worker_matrix.log import Call, Job, Log
from worker_matrix.modes import Mode

SLACK = 3.0
"""Seconds that a busy machine may put between a claim and its call."""
MOST_LOGINS = 6
"""After an event: to reconnect, and for the timers that a busy machine makes slow."""


@dataclass
class Evidence:
    mode: Mode
    log: Log
    lease: float
    jobs: set[int]
    bad_jobs: set[int]
    """Those that the receiver never accepts."""
    run_at: dict[int, float]
    states: dict[int, str]
    """From the view `jobs`, as are the attempts."""
    attempts: dict[int, int]

    def sent(self) -> Iterator[tuple[Call, Job]]:
        return ((call, job) for call in self.log.calls.values() for job in call.jobs)

    def accepted(self) -> list[tuple[Call, Job]]:
        """In the order in which they took effect."""
        pairs = [(call, job) for call, job in self.sent() if call.is_accepted]
        return sorted(pairs, key=lambda pair: pair[0].ended)

    @property
    def killed(self) -> dict[str, int]:
        """Workers, each with the line at which it was dead."""
        return {note["worker"]: note["line"] for note in self.log.notes("killed")}

    @property
    def jobs_in_crashes(self) -> float:
        running = 1 if self.mode.has_one_key else self.mode.capacity
        return len(self.killed) * (running + self.mode.allows("jobs_in_a_crash"))


def every_job_arrives_and_only_bad_ones_fail(seen: Evidence) -> Iterator[str]:
    for job in sorted(seen.jobs):
        state = seen.states.get(job)
        if state != ("failed" if job in seen.bad_jobs else "completed"):
            yield f"job {job} ended as {state}"
        elif state == "completed" and job not in seen.log.accepted:
            yield f"job {job} is completed, but never arrived"


def only_a_crash_repeats_jobs(seen: Evidence) -> Iterator[str]:
    last_worker, repeats, killed = {}, 0, seen.killed
    for call, job in seen.accepted():
        if job.id in last_worker:
            if last_worker[job.id] in killed:
                repeats += 1
            else:
                yield f"job {job.id} arrived again, though its worker did not crash"
        last_worker[job.id] = call.worker
    if repeats > seen.jobs_in_crashes:
        yield f"a crash repeated {repeats} jobs, and may repeat {seen.jobs_in_crashes}"


def the_jobs_of_a_key_arrive_in_order(seen: Evidence) -> Iterator[str]:
    arrivals = defaultdict(list)
    for call, job in seen.accepted():
        arrivals[job.key].append((job.id, call.worker))
    may_rewind = seen.killed if seen.mode.allows("rewinds_keys") else {}
    for key, own in arrivals.items():
        ids = sorted({job for job, _ in own})
        position, last_worker = -1, None
        for job, worker in own:
            step = ids.index(job) - position
            is_rewind = step < 0 and worker != last_worker and last_worker in may_rewind
            if step not in (0, 1) and not is_rewind:
                yield f"{key} got its jobs in the order {[job for job, _ in own]}"
                break
            position, last_worker = position + step, worker
        else:
            if own[-1][0] != ids[-1]:
                yield f"{key} went back to job {own[-1][0]}, and not on to job {ids[-1]}"


def a_key_is_in_one_call_at_a_time(seen: Evidence) -> Iterator[str]:
    latest, killed = {}, seen.killed
    for call, job in seen.sent():
        other = latest.get(job.key, call)
        if other is not call and call.began < min(other.ended, killed.get(other.worker, inf)):
            yield f"job {job.id} started while another call for {job.key} was running"
        latest[job.key] = call


def only_a_refusal_or_a_crash_costs_an_attempt(seen: Evidence) -> Iterator[str]:
    refusals = Counter(job.id for call, job in seen.sent() if call.is_accepted is False)
    lost = {job: used - 1 - refusals[job] for job, used in seen.attempts.items()}
    for job, count in lost.items():
        if count > len(seen.killed):
            yield f"job {job} used {seen.attempts[job]} attempts for {refusals[job]} refusals"
    losers = sum(count > 0 for count in lost.values())
    if seen.killed and losers > seen.jobs_in_crashes:
        yield f"a crash cost {losers} jobs an attempt, and may cost {seen.jobs_in_crashes}"


def every_job_has_the_configured_lease(seen: Evidence) -> Iterator[str]:
    for _, job in seen.sent():
        if job.lease < seen.lease - 0.5:
            yield f"job {job.id} had a lease of {job.lease:.0f} s instead of {seen.lease} s"


def a_first_attempt_has_the_run_at_of_its_enqueue(seen: Evidence) -> Iterator[str]:
    refused = set()
    # pause_key clears the run_at of the key's first job, whatever the worker.
    paused = {key for pause in seen.log.notes("paused") for key in pause["keys"] or ()}
    for call, job in seen.sent():
        is_first = job.attempt == 1 and job.id not in refused and job.key not in paused
        if is_first and job.run_at != seen.run_at.get(job.id, job.run_at):
            yield f"the run_at of job {job.id} changed"
        if call.is_accepted is False:
            refused.add(job.id)


def nothing_starts_during_a_pause(seen: Evidence) -> Iterator[str]:
    allowed = SLACK + seen.mode.allows("seconds_after_pause")
    for pause, end in zip(seen.log.notes("paused"), seen.log.notes("resuming"), strict=False):
        for call, job in seen.sent():
            is_paused = pause["keys"] is None or job.key in pause["keys"]
            if is_paused and pause["at"] + allowed < call.at < end["at"]:
                yield f"job {job.id} started {call.at - pause['at']:.1f} s after the pause"


def a_list_keeps_to_its_options(seen: Evidence) -> Iterator[str]:
    for call in seen.log.calls.values():
        handler = seen.mode.handlers[call.handler]
        if len(call.jobs) > (handler.max_size or 1):
            yield f"a call had {len(call.jobs)} jobs"
        if not handler.key_batches and len({job.key for job in call.jobs}) < len(call.jobs):
            yield "a list had two jobs of one key"


def starts_ahead(log: Log, key: str) -> tuple[int, bool]:
    """How many jobs started between the note `first in line` of a key and its job, and whether
    that has started. A chore has its name in place of a key."""
    starts = [(call.began, job.key) for call in log.calls.values() for job in call.jobs]
    starts += [(note["line"], note["name"]) for note in log.notes("chore began")]
    first = min((line for line, other in starts if other == key), default=inf)
    since = min((note["line"] for note in log.notes("first in line", key=key)), default=inf)
    return sum(since < line < first for line, _ in starts), first < inf


def a_job_starts_while_a_flood_continues(seen: Evidence) -> Iterator[str]:
    most = seen.mode.most_starts_ahead
    for note in seen.log.notes("first in line"):
        count, _ = starts_ahead(seen.log, note["key"])
        if count > most:
            yield f"{count} jobs started before that of {note['key']}, and {most} may"


def a_worker_keeps_its_connections_after_the_event(seen: Evidence) -> Iterator[str]:
    for settled in seen.log.notes("settled"):
        logins = seen.log.notes("login", worker=settled["worker"])
        if (count := sum(login["line"] > settled["line"] for login in logins)) > MOST_LOGINS:
            yield f"it opened {count} connections, and may open {MOST_LOGINS}"


RULES = (
    every_job_arrives_and_only_bad_ones_fail,
    only_a_crash_repeats_jobs,
    the_jobs_of_a_key_arrive_in_order,
    a_key_is_in_one_call_at_a_time,
    only_a_refusal_or_a_crash_costs_an_attempt,
    every_job_has_the_configured_lease,
    a_first_attempt_has_the_run_at_of_its_enqueue,
    nothing_starts_during_a_pause,
    a_list_keeps_to_its_options,
    a_job_starts_while_a_flood_continues,
    a_worker_keeps_its_connections_after_the_event,
)


def broken_rules(seen: Evidence) -> list[str]:
    """One line for each rule that is broken, with its first example."""
    return [
        f"{rule.__name__.replace('_', ' ')}: {faults[0]} ({len(faults)} in all)"
        for rule in RULES
        if (faults := list(rule(seen)))
    ]
