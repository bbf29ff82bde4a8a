"""Each rule of the judge notices its fault, and an allowance covers only what it names."""

from pathlib import Path

import pytest

from worker_matrix import judge
from worker_matrix.log import Log
from worker_matrix.modes import MODES

KILL = {"what": "killed", "worker": "first"}
PAUSE = {"what": "paused", "at": 0, "keys": None}
RESUME = {"what": "resuming", "at": 100}
IN_LINE = {"what": "first in line", "key": "late"}
SETTLED = {"what": "settled", "worker": "first"}
LOGINS = [{"what": "login", "worker": "first"}] * judge.MOST_LOGINS
MOST_AHEAD = MODES["plain"].most_starts_ahead


def call(*ids, worker="first", at=0, key="a", is_accepted=True, **seen):
    """The lines of a call and its answer."""
    name = object()
    jobs = [{"id": job, "key": key, "run_at": 0, **seen} for job in ids]
    return [
        {"what": "call", "call": {"id": name, "worker": worker, "at": at, "jobs": jobs}},
        {"what": "answer", "call": name, "is_accepted": is_accepted},
    ]


def calls(*ids, **facts):
    return [line for job in ids for line in call(job, **facts)]


def broken(lines, mode="plain", states=(), attempts=()):
    log = Log(Path())
    for line in lines:
        log.add(line)
    jobs = log.accepted | dict(states).keys()
    seen = judge.Evidence(
        mode=MODES[mode],
        log=log,
        lease=60,
        jobs=jobs,
        bad_jobs=set(),
        run_at=dict.fromkeys(jobs, 0),
        states=dict.fromkeys(jobs, "completed") | dict(states),
        attempts=dict.fromkeys(jobs, 1) | dict(attempts),
    )
    return [rule for rule in judge.RULES if list(rule(seen))]


def overlap():
    first, second = call(1), call(2)
    return [first[0], second[0], first[1], second[1]]


def repeated_by_a_crash(count):
    def run(worker):
        return [line for n in range(count) for line in call(n, key=str(n), worker=worker)]

    return [*run("first"), KILL, *run("second")]


def flood(count):
    return calls(*range(1, count + 1))


def chores(count, name=None):
    return [{"what": "chore began", "name": name}] * count


REWIND = [*calls(1, 2, 3), KILL, *calls(1, 2, 3, worker="second")]
FAULTS = {
    judge.every_job_arrives_and_only_bad_ones_fail: [
        {"lines": [], "states": {1: "completed"}},
        {"lines": call(1), "states": {1: "failed"}},
    ],
    judge.only_a_crash_repeats_jobs: [{"lines": calls(1, 1)}, {"lines": repeated_by_a_crash(5)}],
    judge.the_jobs_of_a_key_arrive_in_order: [
        {"lines": calls(2, 1)},
        {"lines": REWIND},
        {"lines": REWIND[:-2], "mode": "key_batches"},
        {"lines": [*calls(1, 2, 3), KILL, *calls(1, 3, worker="second")], "mode": "key_batches"},
    ],
    judge.a_key_is_in_one_call_at_a_time: [{"lines": overlap()}],
    judge.only_a_refusal_or_a_crash_costs_an_attempt: [
        {"lines": call(1), "attempts": {1: 2}},
        {"lines": [KILL, *calls(*range(5))], "attempts": dict.fromkeys(range(5), 2)},
    ],
    judge.every_job_has_the_configured_lease: [{"lines": call(1, lease=10)}],
    judge.a_first_attempt_has_the_run_at_of_its_enqueue: [{"lines": call(1, run_at=5)}],
    judge.nothing_starts_during_a_pause: [{"lines": [PAUSE, *call(1, at=3.5), RESUME]}],
    judge.a_list_keeps_to_its_options: [{"lines": call(1, 2), "mode": "lists"}],
    judge.a_job_starts_while_a_flood_continues: [
        {"lines": [IN_LINE, *flood(MOST_AHEAD + 1), *call(0, key="late")]},
        {"lines": [IN_LINE, *flood(MOST_AHEAD), *chores(1), *chores(1, "late")]},
        {"lines": [IN_LINE, *chores(MOST_AHEAD + 1)]},
    ],
    judge.a_worker_keeps_its_connections_after_the_event: [
        {"lines": [SETTLED, *LOGINS, LOGINS[0]]}
    ],
}


@pytest.mark.parametrize("rule", judge.RULES, ids=lambda rule: rule.__name__)
def test_a_rule_notices_its_faults(rule):
    assert FAULTS[rule]
    for fault in FAULTS[rule]:
        assert broken(**fault) == [rule]


@pytest.mark.parametrize(
    "allowed",
    [
        {"lines": [*call(1, is_accepted=False), *calls(1, 2)], "attempts": {1: 2}},
        {"lines": repeated_by_a_crash(4)},
        {"lines": [*LOGINS, SETTLED, *LOGINS]},
        {"lines": repeated_by_a_crash(5), "mode": "claiming_ahead"},
        {"lines": REWIND, "mode": "key_batches"},
        {"lines": [PAUSE, *call(1, at=3.5), RESUME], "mode": "key_batches"},
        {"lines": [PAUSE | {"keys": ["b"]}, *call(1, at=50), RESUME]},
        {"lines": [*chores(9), IN_LINE, *flood(MOST_AHEAD), *call(0, key="late"), *chores(9)]},
        {"lines": [*chores(1, "late"), IN_LINE, *flood(MOST_AHEAD + 1)]},
        {"lines": [IN_LINE, *flood(MOST_AHEAD + 1), *chores(1, "late")], "mode": "claiming_ahead"},
    ],
)
def test_allowed_behaviour_breaks_no_rule(allowed):
    assert broken(**allowed) == []
