"""The example in the README of the tenants' SQL shows what three claims really do."""

import re
from collections import Counter
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

README = Path(__file__).resolve().parents[4] / "functions/internal/features/tenants/README.md"
TURNS = """
    select t.position, t.kind, string_agg(l.tenant || '/' || l.job_type, ', ' order by u.ordinal)
    from (
        select position, 'turn' as kind, array[lane_id] as lane_ids from pgbaton.turn
        union all
        select position, 'joint_turn', lane_ids from pgbaton.joint_turn
    ) as t
    cross join unnest(t.lane_ids) with ordinality as u (id, ordinal)
    inner join pgbaton.lane as l on l.id = u.id
    group by t.position, t.kind
    order by t.position
"""
CLAIM = """
    select replace(tags[1], 'tenant:', '') || '/' || job_type
    from pgbaton.claim_job_batch('w', '{q}', batch_size => %s) order by 1
"""


def test_the_table_shows_the_rows_after_each_claim(db, clock):
    page = README.read_text("utf-8")
    [setup] = re.findall(r"(?s)```sql\n(.*?)```", page)
    _, *lines = re.findall(r"(?m)^\| (.*)\|$", page)
    table = [[cell.strip() for cell in line.split("|")] for line in lines]
    assert len(table) == 4
    for statement in setup.splitlines():
        db.rows(statement)

    numbers, found = {}, []
    for step, size, *_ in table:
        jobs = Counter(db.rows(CLAIM, int(size)) if size else ())
        rows = {"turn": [], "joint_turn": []}
        for position, kind, lanes in db.rows(TURNS):
            rows[kind].append(f"{numbers.setdefault(position, len(numbers) + 1)}: {lanes}")
        claimed = [f"{count} of {lane}" for (lane,), count in jobs.items()]
        found.append([step, size, *map("; ".join, (claimed, *rows.values()))])
    assert found == table
