"""An OpenTelemetry span around each run of a handler."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import TYPE_CHECKING

from pgbaton._client.tracing import is_used, record_failure
from pgbaton._runtime.handlers.batch import BatchCall
from pgbaton._runtime.jobs.run import Run, RunningJob
from pgbaton._runtime.outcomes import Failed, Outcome
from pgbaton.models import ClaimedJob

if TYPE_CHECKING:
    from opentelemetry.context import Context
    from opentelemetry.trace import Link, Span

Note = Callable[[Outcome], None]


UNTRACED: AbstractContextManager[Note] = nullcontext(lambda outcome: None)


def consumer_span(run: Run) -> AbstractContextManager[Note]:
    """A consumer span, child of the span that enqueued the job. Yields an outcome callback."""
    return _span_of(run) if is_used() else UNTRACED


@contextmanager
def _span_of(run: Run) -> Iterator[Note]:
    from opentelemetry import context, trace

    job, attributes, links = run.job, attributes_of(run.job), []
    if isinstance(run, BatchCall):
        jobs = [one.job for one in run.runs]
        attributes, links = _attributes_of_list(jobs), _links_to(jobs)
    token = context.attach(_origin(job))  # as a mere parent it would not bring its baggage
    try:
        with trace.get_tracer("pgbaton").start_as_current_span(
            f"process {job.queue}",
            kind=trace.SpanKind.CONSUMER,
            attributes=attributes,
            links=links,
            record_exception=False,
            set_status_on_exception=False,
        ) as span:
            yield lambda outcome: note(span, run, outcome)
    finally:
        context.detach(token)


def _origin(job: ClaimedJob) -> Context:
    """The span and baggage of the job's enqueue, and nothing of the worker's."""
    from opentelemetry import context, propagate

    return propagate.extract(job.headers or {}, context.Context())


def _links_to(jobs: list[RunningJob]) -> list[Link]:
    """A link to the span that enqueued each job, if one did."""
    from opentelemetry import trace

    origins = {job.id: trace.get_current_span(_origin(job)).get_span_context() for job in jobs}
    return [
        trace.Link(origin, {"messaging.message.id": str(job_id)})
        for job_id, origin in origins.items()
        if origin.is_valid
    ]


def _attributes_of_list(jobs: list[RunningJob]) -> dict[str, str | int]:
    """Those that all its jobs have in common, and their number."""
    first, *others = (attributes_of(job).items() for job in jobs)
    common = {name: value for name, value in first if all((name, value) in one for one in others)}
    return common | {"messaging.batch.message_count": len(jobs)}


def attributes_of(job: ClaimedJob) -> dict[str, str | int]:
    known: dict[str, str | int] = {
        "messaging.system": "pgbaton",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.destination.name": job.queue,
        "messaging.message.id": str(job.id),
        "pgbaton.job_type": job.job_type,
        "pgbaton.attempt": job.attempt,
    }
    if job.singleton_key is not None:
        known["pgbaton.singleton_key"] = job.singleton_key
    return known


def note(span: Span, run: Run, outcome: Outcome) -> None:
    """Marks the span as an error for a failed attempt, but not for a snoozed or stopped job."""
    outcome = run.interpret(outcome)
    if isinstance(outcome, Failed):
        record_failure(span, outcome.error_type, outcome.message, outcome.report)
