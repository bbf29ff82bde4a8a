"""A report that is given claimed jobs sends their lease token. An id alone never gets one."""

from __future__ import annotations

from collections.abc import Iterable
from typing import cast

from pgbaton._serde.arguments import checked_ids
lazy from pgbaton.models import ClaimedJob


def job_id_and_token(job: int | ClaimedJob, lease_token: int | None) -> tuple[int, int | None]:
    """The job's id and the token to send."""
    if not isinstance(job, ClaimedJob):
        return job, lease_token
    if lease_token not in (None, job.lease_token):
        raise ValueError(f"job {job.id} is not of the claim with lease_token {lease_token}")
    return job.id, job.lease_token


def job_ids_and_token(
    jobs: Iterable[int | ClaimedJob], lease_token: int | None
) -> tuple[Iterable[int], int | None]:
    """The jobs' ids and the one token to send."""
    ids = cast("Iterable[int]", jobs)
    if ids is None or (type(ids) is list and set(map(type, ids)) == {int}):
        return ids, lease_token
    pairs = [job_id_and_token(job, lease_token) for job in checked_ids(ids)]
    token = pairs[0][1] if pairs else lease_token
    if any(other is not token and other != token for _, other in pairs):
        raise ValueError("the jobs are not all of one claim: make a call for each lease_token")
    return [job_id for job_id, _ in pairs], token
