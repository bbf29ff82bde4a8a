"""Handles with which a producer waits for the result of its own job."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from datetime import timedelta
from hashlib import sha256
from typing import Any, overload

from pgbaton._client.exact_numbers import exact_results
from pgbaton._serde.arguments import Json, argument, wrong_type
from pgbaton.client import AsyncClient, Client
from pgbaton.errors import UnknownJob
from pgbaton.models import JobOutcome, JobState

__all__ = ["JobHandle", "JobNotCompleted"]

HEADER = "pgbaton-result-key"
SHORTEST_TOKEN = 16


def check_token(token: str) -> None:
    """Raises TypeError or ValueError for a token that the server would refuse."""
    with argument("token"):
        if not isinstance(token, str):
            raise wrong_type(token, "a string", "a secret, such as str(uuid4())")
    if len(token) < SHORTEST_TOKEN:
        raise ValueError(f"token is shorter than {SHORTEST_TOKEN} characters: pass a random UUID")


def header_of(token: str) -> dict[str, str]:
    """What `pgbaton.result_header` returns, without a round trip."""
    return {HEADER: sha256(token.encode()).hexdigest()}


class JobNotCompleted(Exception):
    """The job failed permanently, expired, was cancelled, or was replaced under another token.

    Attributes:
        outcome (JobOutcome): its state, resolution and last error.
    """

    def __init__(self, outcome: JobOutcome) -> None:
        super().__init__(outcome)
        self.outcome = outcome

    def __str__(self) -> str:
        outcome = self.outcome
        resolution = f" ({outcome.resolution})" if outcome.resolution else ""
        error = f": {outcome.error_message}" if outcome.error_message else ""
        return f"job {outcome.job_id} is {outcome.state}{resolution}{error}"


@dataclass(frozen=True)
class JobHandle[R]:
    """A submitted job. `Task.handle` recreates it from its id and token in another process."""

    job_id: int
    token: str = field(repr=False)
    """The secret that gives access to the outcome."""
    _decode: Callable[[Json], R] = field(repr=False, compare=False)

    @overload
    def result(self, client: Client, max_wait: timedelta | None = None) -> R: ...

    @overload
    def result(
        self, client: AsyncClient, max_wait: timedelta | None = None
    ) -> Coroutine[Any, Any, R]: ...

    def result(
        self, client: Client | AsyncClient, max_wait: timedelta | None = None
    ) -> R | Coroutine[Any, Any, R]:
        """Waits for the job to finish. Commit the transaction that submitted it first.

        Args:
            client (Client | AsyncClient): of a producer. Await the result of an AsyncClient.
            max_wait (timedelta): up to a day; default 30 seconds.

        Returns:
            R: what the task returned, decoded by its return annotation.

        Raises:
            TimeoutError: the job has not finished yet; you can wait again.
            JobNotCompleted: it finished without completing, or is a dead letter.
            UnknownJob: it is uncommitted or past its retention, or the token is not its own.
            ValueError: the result does not fit the annotation.
        """
        if isinstance(client, AsyncClient):
            return self._result_async(client, max_wait)
        with argument("client"):
            if not isinstance(client, Client):
                raise wrong_type(client, "a client", "a Client or an AsyncClient")
        with exact_results():
            return self._value(client.wait_for_results([self.job_id], self.token, max_wait))

    async def _result_async(self, client: AsyncClient, max_wait: timedelta | None) -> R:
        with exact_results():
            return self._value(await client.wait_for_results([self.job_id], self.token, max_wait))

    def _value(self, outcomes: list[JobOutcome]) -> R:
        if not outcomes:
            raise TimeoutError(f"job {self.job_id} has not finished yet")
        [outcome] = outcomes
        if outcome.state is None:
            raise UnknownJob(
                f"job {self.job_id} is uncommitted, past its retention, or has another token"
            )
        if outcome.state is not JobState.COMPLETED:
            raise JobNotCompleted(outcome)
        return self._decode(outcome.result)
