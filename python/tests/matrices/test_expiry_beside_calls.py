"""Every writing call, made while another transaction expires jobs in each key of its queue."""

import json
from itertools import product

import psycopg
import pytest
from invariants import assert_sound
from sampling import IS_PROOF, seeded
from sessions import Session
from writing_calls import DRAIN, SCENE, calls

pytestmark = pytest.mark.timeout(1200)

KEYS = ("idle", "run", "next", "dead", "later", "paused", "stop", "held")
LATE = [{"payload": "late", "singleton_key": key, "expires_at": "2000-01-01"} for key in KEYS]
CLAIM = """
    select payload from pgbaton.report_and_claim('[]', 'other', %s, batch_size => 50,
        key_batch_size => %s)
"""
POLICIES = ("standard", "fifo", "short", "singleton", "stately", "exclusive")
TENANTS = ("", "many types", "limited many types")
LISTS = ({}, {"max_wait": "1 hour", "min_jobs": 1})


def test_no_call_beside_an_expiry_starts_a_late_job_or_strands_a_key(dsn):
    cases = list(product(calls(), POLICIES, TENANTS, LISTS, (1, 5)))
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute(SCENE + DRAIN)
        db, worker = Session(dsn, conn), Session(dsn, conn)
        try:
            for n, case in enumerate(seeded("expiry").sample(cases, 400 if IS_PROOF else 25)):
                (_, call), policy, tenants, options, key_batch_size = case
                queue = f"q{n}"
                scene = db.one("select public.scene(%s, %s, true, %s)", queue, policy, tenants)
                db.rows("select pgbaton.enqueue_jobs(%s, %s)", queue, json.dumps(LATE))
                worker.begin()
                got = worker.rows(CLAIM, json.dumps([{"queue": queue, **options}]), key_batch_size)
                waiting = db.start(call, **scene, n="5").until_settled()
                worker.end("commit" if n % 3 else "rollback")
                refusal = waiting.refusal()
                # Some calls do not suit the policy, or name a job that its scene lacks.
                assert refusal is None or refusal.startswith(("PB", "22023", "22004")), case
                completed = db.one("call public.drain(%s, null)", [queue, scene["beside"]])
                assert "late" not in [row[-1] for row in (*got, *completed)], case
                assert_sound(conn)
                db.rows("select public.clear()")
        finally:
            db.close()
            worker.close()
