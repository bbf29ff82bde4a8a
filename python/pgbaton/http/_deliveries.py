"""The id of a delivery, by which an ack or nack proves which attempt it means.

A job's first delivery has the job's id. Any other has the lease token as well, as in `42-7`. The
database says which delivery is the first, so an id means the same at every gateway.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass

import psycopg

from pgbaton._client.aio.client import AsyncClient
from pgbaton.models import ClaimedJob


@dataclass(frozen=True)
class DeliveryId:
    job_id: int
    lease_token: int | None = None
    """None for the first delivery."""

    def __str__(self) -> str:
        # Not a point: read as a number, 42.70 would become the token 7.
        return str(self.job_id) + ("" if self.lease_token is None else f"-{self.lease_token}")


@dataclass(frozen=True)
class Delivery:
    """A claimed job under the id that its consumer gets."""

    id: DeliveryId
    job: ClaimedJob


async def deliveries_of(client: AsyncClient, queue: str, jobs: list[ClaimedJob]) -> list[Delivery]:
    """Names the jobs of a claim. Raises no database error, since they are leased already."""
    first: dict[int, int | None] = {}
    if candidates := [job.id for job in jobs if job.attempt == 1]:
        with suppress(psycopg.Error):  # an id with a token is right for any delivery
            rows = await client.first_deliveries(queue, candidates)
            first = {row.job_id: row.lease_token for row in rows}
    tokens = [None if first.get(job.id) == job.lease_token else job.lease_token for job in jobs]
    return [
        Delivery(DeliveryId(job.id, token), job) for job, token in zip(jobs, tokens, strict=True)
    ]
