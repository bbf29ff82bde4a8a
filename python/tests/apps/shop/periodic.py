"""Tasks that a worker must know at its start; tests that import this restore the registry."""

from datetime import timedelta
from time import sleep

from pgbaton import Schedule, current_job, scheduled_at
from pgbaton.django.tasks import task


@task(schedule=Schedule("@yearly", arguments={"shop": "eu"}), max_attempts=3)
def report(shop):
    return f"{shop} {scheduled_at():%m-%d %H:%M}"


@task(timeout=timedelta(milliseconds=50), max_attempts=1)
def endless():
    while not current_job().cancel_requested:
        sleep(0.01)
