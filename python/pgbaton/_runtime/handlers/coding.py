"""Wraps handlers in the worker's payload decoder and result encoder."""

from __future__ import annotations

import inspect
import pickle
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from typing import Any, NoReturn

from pgbaton._runtime.frames import is_raised_by_us
from pgbaton._runtime.jobs.run import Handler, RunningJob
from pgbaton._runtime.outcomes import UNSTORED, Cancelled, Ruling, members_of, message_of
from pgbaton._serde.codec import CodecError, Encode, Encoder
from pgbaton._serde.decoder_errors import without_input

type Decode = Callable[[RunningJob], Any]
"""Returns the payload that a job's handler sees."""


@dataclass(frozen=True)
class Coding:
    """A worker's encode and decode functions. None leaves payloads or results unchanged."""

    encode: Encode | None
    decode: Decode | None

    @property
    def is_needed(self) -> bool:
        return self.encode is not None or self.decode is not None

    def around(self, handler: Handler) -> Handler:
        """Wraps a handler so that its payload is decoded and its result is encoded.

        Raises:
            TypeError: the handler's process could not import the functions.
        """
        if not self.is_needed:
            return handler
        if handler.kind == "async":
            return replace(handler, function=AsyncCoded(handler.function, self))
        if handler.kind == "process":
            self._check_process()
        return replace(handler, function=Coded(handler.function, self))

    @contextmanager
    def decoded(self, job: RunningJob) -> Iterator[None]:
        """Decodes the payload for the handler only: hooks see the stored payload."""
        stored = job.payload
        try:
            set_payload(job, self._decoded(job))
            yield
        finally:
            set_payload(job, stored)

    def result(self, job: RunningJob, result: Any) -> Any:
        """Encodes a result as JSON."""
        try:
            return Encoder(self.encode).checked_result(result, job.id)
        except Exception as error:
            if inspect.iscoroutine(result):  # no work was done, as `of_result` will say
                return result
            refuse_result(error)

    def list_length(self, jobs: list[RunningJob], stack: ExitStack) -> int:
        """How many of the decoded jobs the batch handler gets. `stack` ends after its call."""
        return len(jobs)

    def list_results(self, returned: object, jobs: Mapping[int, RunningJob]) -> object:
        """What a batch handler returned for these jobs. A subclass may turn it into a dict."""
        return returned

    def _decoded(self, job: RunningJob) -> Any:
        if self.decode is None:
            return job.payload
        try:
            return self.decode(job)
        except Exception as error:
            if all(isinstance(one, Cancelled | Ruling) for one in members_of(error)):
                raise
            kind = f" of type {job.job_type}" if job.job_type else ""
            # An error of our own codec is the payload's fault, so it names no application line.
            brief = without_input(error).with_traceback(error.__traceback__)
            cause = message_of(brief, with_place=not is_raised_by_us(error))
            raise CodecError(
                f"the payload of job {job.id}{kind} cannot be decoded: {cause}"
            ) from brief

    def _check_process(self) -> None:
        try:
            pickle.dumps((self.encode, self.decode))
        except Exception as error:
            raise TypeError(
                f"encode and decode must be module-level functions for a process handler: {error}"
            ) from error


@dataclass(frozen=True)
class Coded:
    """A plain function with decoding and encoding."""

    function: Callable[[RunningJob], Any]
    coding: Coding

    def __call__(self, job: RunningJob) -> Any:
        with self.coding.decoded(job):
            result = self.function(job)
        return self.coding.result(job, result)


@dataclass(frozen=True)
class AsyncCoded:
    """An `async def` function with decoding and encoding."""

    function: Callable[[RunningJob], Any]
    coding: Coding

    async def __call__(self, job: RunningJob) -> Any:
        with self.coding.decoded(job):
            result = await self.function(job)
        return self.coding.result(job, result)


def refuse_result(error: Exception) -> NoReturn:
    """Fails the job of a handler that returned something that cannot be stored."""
    error.add_note(UNSTORED)
    raise error


def set_payload(job: RunningJob, payload: Any) -> None:
    object.__setattr__(job, "payload", payload)
