"""GET /metrics: pgbaton.metrics read with the caller's privileges, and the open streams."""

from __future__ import annotations

from collections.abc import Iterator

import psycopg
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, generate_latest
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector as BaseCollector
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from pgbaton._connection.loss import is_connection_lost
from pgbaton._connection.policy import Dsn, WithRole, monitoring
from pgbaton.client import Client
from pgbaton.http._hub import Hub
from pgbaton.http._state import state_of
from pgbaton.metrics import Collector, JobTypeSeries, _AlarmCache, up


class Streams(BaseCollector):
    """The open streams of this process and the messages that they hold."""

    def __init__(self, hubs: list[Hub]) -> None:
        streams: dict[str, int] = {}
        held: dict[str, int] = {}
        for hub in hubs:
            streams[hub.queue] = streams.get(hub.queue, 0) + len(hub.streams)
            held[hub.queue] = held.get(hub.queue, 0) + sum(len(s.held) for s in hub.streams)
        self._counts = {"streams": streams, "held_messages": held}

    def collect(self) -> Iterator[Metric]:
        for name, by_queue in self._counts.items():
            family = GaugeMetricFamily(
                f"pgbaton_http_{name}", f"{name.replace('_', ' ').capitalize()}.", labels=["queue"]
            )
            for queue, count in by_queue.items():
                family.add_metric([queue], count)
            yield family


class Down(BaseCollector):
    """Reports an unreachable database without waiting for it a second time."""

    def collect(self) -> Iterator[Metric]:
        yield up(False)


async def metrics(request: Request) -> Response:
    """GET /metrics"""
    state = state_of(request)
    hubs = [hub for (caller, _), hub in state.gateway.hubs.items() if caller == state.caller]
    job_types = state.gateway.job_types.setdefault(state.caller, JobTypeSeries())
    alarms = state.gateway.alarms.setdefault(state.caller, _AlarmCache())
    text = await run_in_threadpool(
        exposition, state.settings.dsn, state.caller.role, Streams(hubs), job_types, alarms
    )
    return Response(text, media_type=CONTENT_TYPE_LATEST)


def exposition(
    dsn: Dsn,
    role: str | None,
    streams: Streams,
    job_types: JobTypeSeries | None = None,
    alarms: _AlarmCache | None = None,
) -> bytes:
    """Of a connection of its own, since the collector is not asynchronous."""
    registry = CollectorRegistry()
    registry.register(streams)
    with monitoring(), Client(WithRole(dsn, role)) as client:
        try:
            client.live_stats()  # raises if the caller may not monitor
        except psycopg.Error as error:
            if not (isinstance(error, psycopg.OperationalError) or is_connection_lost(error)):
                raise
            registry.register(Down())
        else:
            collector = Collector(client)
            if job_types is not None:  # its cache and its choice of series outlive the request
                collector._job_types = job_types
            collector._alarms = alarms or collector._alarms
            registry.register(collector)
        return generate_latest(registry)
