"""What workers handle, by their heartbeats."""

from __future__ import annotations

lazy from pgbaton.models import WorkerInfo


def job_types_by_queue(worker: WorkerInfo) -> dict[str | None, list[str | None]]:
    """None stands for all queues or all job types."""
    found: dict[str | None, list[str | None]] = {}
    pairs = zip(worker.subscribed_queues or (), worker.subscribed_job_types or (), strict=True)
    for queue, job_type in pairs:
        found.setdefault(queue, []).append(job_type)
    return found


def with_subscribers(
    queue: str, listed: list[WorkerInfo], everyone: list[WorkerInfo]
) -> list[WorkerInfo]:
    """Adds to `list_workers(queue)` the live workers that handle it, but are busy elsewhere."""
    names = {worker.worker_id for worker in listed}
    busy = [
        worker
        for worker in everyone
        if worker.worker_id not in names
        and not worker.is_silent
        and not {queue, None}.isdisjoint(worker.subscribed_queues or ())
    ]
    return sorted(listed + busy, key=lambda worker: worker.worker_id) if busy else listed
