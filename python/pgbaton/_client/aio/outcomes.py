"""Polling for the outcomes of jobs, for monitors and producers."""

from __future__ import annotations

import asyncio  # async only
import time
from collections.abc import Iterable
from datetime import timedelta

from pgbaton._client.aio.caller import Caller
from pgbaton._serde.arguments import Argument, check_duration, checked_ids, integers, interval, text
lazy from pgbaton.models import JobOutcome


class OutcomeCalls(Caller):
    """The calls that wait. They hold no connection between two polls."""

    async def wait_for_outcomes(
        self, job_ids: Iterable[int], max_wait: timedelta | None = None
    ) -> list[JobOutcome]:
        """Waits until these jobs have finished, and returns their outcomes.

        It polls after 10 ms, then backs off to twice a second. The connection is free between
        polls, so many callers can wait on one client, and it works through PgBouncer. Enqueue and
        commit first.

        Args:
            job_ids (Iterable[int]): the jobs' ids.
            max_wait (timedelta): the longest wait, up to a day; default 30 seconds.

        Returns:
            list[JobOutcome]: as from job_outcomes; fewer than requested if max_wait passed before
                all had finished. You can call it again.

        Raises:
            psycopg.errors.NullValueNotAllowed: a list contains None.
            ValueError: max_wait is negative, or more than a day.
        """
        return await self._poll_outcomes("wait_for_outcomes", job_ids, max_wait)

    async def wait_for_results(
        self, job_ids: Iterable[int], token: str, max_wait: timedelta | None = None
    ) -> list[JobOutcome]:
        """As wait_for_outcomes, for jobs that were enqueued with the result_header of a token.

        Args:
            job_ids (Iterable[int]): the jobs' ids. Commit their enqueue first.
            token (str): the secret.
            max_wait (timedelta): up to a day; default 30 seconds.

        Returns:
            list[JobOutcome]: without the jobs that have not finished in time. The state is None
                for a job with another token, as for one that does not exist. A replaced job has
                the outcome of its replacement if that has the same token.

        Raises:
            psycopg.errors.InvalidParameterValue: the token is too short.
            ValueError: max_wait is negative, or more than a day.
        """
        return await self._poll_outcomes("wait_for_results", job_ids, max_wait, token=text(token))

    async def _poll_outcomes(
        self, function: str, job_ids: Iterable[int], max_wait: timedelta | None, **given: Argument
    ) -> list[JobOutcome]:
        ids = list(checked_ids(job_ids))
        integers(ids)  # raises if an id is invalid
        check_duration(max_wait)
        wanted = list(dict.fromkeys(ids))
        wait = timedelta(seconds=30) if max_wait is None else max_wait
        if not timedelta() <= wait <= timedelta(days=1):
            raise ValueError(
                f"max_wait is {wait}: pass at most one day, and call again to wait longer"
            )
        until = time.monotonic() + wait.total_seconds()
        pause = 0.01
        while True:
            ended = await self._rows(
                JobOutcome,
                function,
                {"job_ids": integers(wanted), **given},
                max_wait=interval(timedelta()),
            )
            left = until - time.monotonic()
            if len(ended) == len(wanted) or left <= 0:
                return ended
            await asyncio.sleep(min(pause, left))  # looked up now, since gevent may patch it
            pause = min(pause * 1.5, 0.5)
