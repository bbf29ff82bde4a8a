"""A lookup by key reads only the jobs of that key."""

import pytest
from test_bounds import Counter

FIND = """select pgbaton.find_jobs('{"queue": "q", "singleton_key": "wanted"%s}', 50, null, %s)"""
LOOKUPS = [
    "select pgbaton.get_key('q', 'wanted')",
    FIND % (', "states": ["pending", "waiting"]', "false"),
    FIND % ("", "false"),
    FIND % ("", "true"),
    FIND % (', "states": ["completed", "failed"]', "false"),
]


@pytest.mark.parametrize("is_analyzed", [False, True])
def test_a_key_costs_the_same_among_many_jobs(conn, is_analyzed):
    conn.execute("select pgbaton.create_fifo_queue('q')")
    conn.execute("select pgbaton.enqueue_batch('q', '{1,2}', '{wanted,wanted}')")
    conn.execute(
        "select count(*) from pgbaton.enqueue_batch('q', array_fill('1'::jsonb, '{6000}'),"
        " array(select 'k' || n % 2 from generate_series(1, 6000) as n))"
    )
    if is_analyzed:
        conn.execute("analyze pgbaton.job, pgbaton.span")
    counter = Counter(conn)
    costs = []
    for lookup in LOOKUPS:
        with conn.transaction(), counter.counted(costs):
            conn.execute(lookup)
    assert max(cost.rows for cost in costs) < 1000, costs
