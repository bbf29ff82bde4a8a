"""A report that is given a claimed job sends the token of that claim, and no other."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from pgbaton import Client, LeaseLost


@pytest.fixture
def keyed(dsn: str) -> Iterator[Client]:
    with Client(dsn) as client:
        client.create_queue("q", policy="singleton", retry_delay="0")
        client.enqueue_batch("q", [1, 2], singleton_keys=["a", "b"])
        yield client


def test_the_same_client_does_not_lend_its_newer_token(keyed: Client) -> None:
    old, _ = keyed.claim_job_batch("w", ["q"])
    keyed.fail_job(old, "again")
    [new] = keyed.claim_job_batch("w", ["q"])
    for late in (old, old.id):
        with pytest.raises(LeaseLost):
            keyed.complete_job(late)
        assert [row.verdict for row in keyed.complete_jobs([late])] == ["lease_lost"]
    keyed.complete_job(new)
    assert keyed.get_job(new.id).state == "completed"


def test_the_jobs_of_a_claim_are_reported_together(keyed: Client) -> None:
    jobs = keyed.claim_job_batch("w", ["q"])
    assert [row.verdict for row in keyed.fail_jobs(jobs, ["no", "no"])] == ["ok", "ok"]
    jobs = keyed.claim_job_batch("w", ["q"])
    assert [row.verdict for row in keyed.complete_jobs(iter(jobs))] == ["ok", "ok"]


def test_jobs_of_different_claims_are_refused(keyed: Client) -> None:
    [one], [two] = (keyed.claim_job_batch("w", ["q"], batch_size=1) for _ in range(2))
    with pytest.raises(ValueError, match="not all of one claim"):
        keyed.complete_jobs([one, two])
    with pytest.raises(ValueError, match="not of the claim"):
        keyed.complete_job(one, lease_token=two.lease_token)
    assert {keyed.get_job(job.id).state for job in (one, two)} == {"active"}
