"""The trace context of OpenTelemetry, as headers of a job.

A program that traces has imported opentelemetry, or its launcher did. So it is never imported first
from here: without it, and without the extra `otel`, nothing happens.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING

from pgbaton._serde.arguments import NewJob

if TYPE_CHECKING:
    from opentelemetry.trace import Span

type Headers = Mapping[str, str]
MAX_HEADER_BYTES = 4096
"""The server's limit for headers. Tracing must not make an enqueue fail."""


def is_used() -> bool:
    """Whether this program may have a span."""
    return "opentelemetry.trace" in sys.modules


def outgoing(headers: Headers | None) -> Headers | None:
    """The headers of a new job, with the current span and baggage.

    Explicit headers take precedence. If the context is too large, only traceparent is kept.
    """
    context = _current()
    if not context or (headers and not context.keys().isdisjoint(headers)):
        return headers
    for part in (context, {k: v for k, v in context.items() if k == "traceparent"}):
        together = {**part, **(headers or {})}
        if (
            len(json.dumps(together, ensure_ascii=False).encode(errors="replace"))
            <= MAX_HEADER_BYTES
        ):
            return together
    return headers


def outgoing_jobs(jobs: Iterable[NewJob]) -> Iterable[NewJob]:
    """The same for jobs of enqueue_jobs."""
    if not _current() or isinstance(jobs, str | bytes | Mapping):
        return jobs
    return [{**job, "headers": outgoing(job.get("headers"))} for job in jobs]


@contextmanager
def within(headers: Headers | None) -> Iterator[None]:
    """Makes the span context and the baggage in the headers current."""
    if not headers or not is_used():
        yield
        return
    from opentelemetry import context, propagate

    token = context.attach(propagate.extract(headers, context.Context()))
    try:
        yield
    finally:
        context.detach(token)


def type_name(kind: type[BaseException]) -> str:
    """An exception class as OpenTelemetry's SDK names it."""
    module = kind.__module__
    return kind.__qualname__ if module == "builtins" else f"{module}.{kind.__qualname__}"


def record_failure(
    span: Span, error_type: str | None, message: str, stacktrace: str | None
) -> None:
    """Marks a span as failed, by OpenTelemetry's conventions for errors and exceptions."""
    from opentelemetry.trace import StatusCode

    event = {"type": error_type, "message": message, "stacktrace": stacktrace}
    span.add_event("exception", {f"exception.{k}": text for k, text in event.items() if text})
    span.set_attribute("error.type", error_type or "_OTHER")
    span.set_status(StatusCode.ERROR, message)


def _current() -> dict[str, str]:
    if not is_used():
        return {}
    from opentelemetry import context, propagate

    headers: dict[str, str] = {}
    if context.get_current():  # baggage needs no span
        propagate.inject(headers)
    return headers
