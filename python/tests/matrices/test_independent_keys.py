"""While any writing call on some keys is uncommitted, work on other keys of the queue goes on."""

from __future__ import annotations

import psycopg
import pytest
from writing_calls import RECIPES, SCENE

# These act on every key of the queue.
WHOLE_QUEUE = {"drop_queue", "set_fifo_mode", "set_queue_limits", "set_tenant_limits"}
# Their hash is that of the scene's keys "idle" and "run".
OTHER_KEYS = """
    select min(k) from (select 'other ' || n from generate_series(1, 2000) as n) as o (k)
    where pgbaton._key_stripe(k) in (pgbaton._key_stripe('idle'), pgbaton._key_stripe('run'))
    group by pgbaton._key_stripe(k)
"""
CLAIM = "select id, lease_token from pgbaton.claim_job_batch('b', '{q}', tags => '{other}')"


def work_on(other, keys):
    first = [other.enqueue("q", key, tags=["other"]) for key in keys]
    claimed = dict(other.rows(CLAIM))
    assert sorted(claimed) == first
    assert other.complete(claimed) == ["ok"] * len(keys)
    second = other.enqueue_batch("q", len(keys), keys)
    assert other.one("select * from pgbaton.cancel_jobs(job_ids => %s)", second) == second


@pytest.mark.parametrize(
    "policy",
    [
        "fifo",
        *(
            pytest.param(policy, marks=pytest.mark.proof)
            for policy in ("standard", "singleton", "stately", "short", "exclusive")
        ),
    ],
)
@pytest.mark.parametrize("tenants", ["", "tenants"])
def test_an_open_call_delays_no_other_key(db, open_session, sound, policy, tenants):
    holder, other = open_session(), open_session()
    other.never_waits()
    db.conn.execute(SCENE.replace("public.", "pg_temp."))
    scene = db.one("select pg_temp.scene('q', %s, true, %s)", policy, tenants)
    keys = [key for (key,) in db.rows(OTHER_KEYS)]
    assert len(keys) == 2
    db.rows("select pgbaton.run_maintenance()")
    held = set()
    for function in sorted(RECIPES.keys() - WHOLE_QUEUE):
        for way, statement in RECIPES[function].items():
            holder.begin()
            try:
                holder.rows(statement, **scene, n="5")
            except psycopg.Error:
                pass  # not a call for this policy
            else:
                held.add(function)
                try:
                    work_on(other, keys)
                except (AssertionError, psycopg.Error) as error:
                    pytest.fail(f"during {function} {way}: {error}")
            holder.rollback()
    refused = RECIPES.keys() - WHOLE_QUEUE - held
    expected = {"create_queue", "create_fifo_queue"}  # it exists
    if not tenants:
        expected |= {"pause_tenant", "resume_tenant"}
    assert policy != "fifo" or refused == expected
    sound()
