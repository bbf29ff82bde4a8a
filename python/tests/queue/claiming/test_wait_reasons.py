"""report_and_claim tells a worker when another transaction holds its work."""

from collections.abc import Callable

import pytest
from sessions import Clock, Session

NEXT = """
    select wait::text, headers ->> 'wait_reason'
    from pgbaton.report_and_claim('[]', 'second', claim_ahead => %s) where kind = 'next'
"""


@pytest.mark.parametrize("ahead", [0, 5])
@pytest.mark.parametrize(("delay", "wait"), [("0", "00:00:00.05"), ("1 s", "00:00:00.2")])
def test_a_job_in_an_open_claim_means_busy(
    db: Session,
    open_session: Callable[[], Session],
    clock: Clock,
    ahead: int,
    delay: str,
    wait: str,
) -> None:
    db.rows("select pgbaton.create_queue('q')")
    db.rows("select pgbaton.enqueue_job('q', run_at => pgbaton._now() + %s::interval)", delay)
    clock.advance("2 s")
    first = open_session()
    first.begin()
    assert first.one("select count(*) from pgbaton.claim_job_batch('first')") == 1
    assert db.rows(NEXT, ahead) == [(wait, "busy")]
    first.commit()
    assert db.rows(NEXT, ahead)[0][1] == "idle"
