"""A handler that runs in a process of its own, where it traces."""

from __future__ import annotations

from opentelemetry import baggage, context, trace

from pgbaton import RunningJob


def trace_of(job: RunningJob) -> list[str]:
    """Trace and span that it runs in."""
    span = trace.get_current_span().get_span_context()
    return [f"{span.trace_id:032x}", f"{span.span_id:016x}"]


def baggage_of(job: RunningJob) -> dict[str, object]:
    """The baggage that it runs with. It leaves some of its own behind."""
    found = dict(baggage.get_all())
    context.attach(baggage.set_baggage("left", "behind"))
    return found
