"""A task for each option. test_django_options.py imports a copy of this file for each decorator."""

import asyncio
import os
import time
from contextvars import ContextVar
from datetime import timedelta
from pathlib import Path

from django.db import connection
from shop.models import Order

import pgbaton
from pgbaton import Fail, current_job
from pgbaton.django import tasks

REQUEST_ID = ContextVar("request_id", default=None)
HOUR = timedelta(hours=1)


def task(**options):
    if __name__.startswith("django"):
        return tasks.task(**options)
    return pgbaton.task("default", **options)


@task()
def headers(order_id: int = 0):
    return current_job().headers


@task(headers=lambda order_id: REQUEST_ID.get() and {"request": f"{REQUEST_ID.get()} {order_id}"})
def in_request(order_id: int = 5):
    return current_job().headers


@task()
def fail():
    raise KeyError("gone")


@task(rules={LookupError: Fail()})
def ruled():
    raise KeyError("gone")


@task(process=True, rules={LookupError: Fail()})
def ruled_in_process():
    raise KeyError("gone")


@task(expire_early=True, expires_in=HOUR, retry_delay=2 * HOUR, retry_backoff=False)
def hopeless():
    raise KeyError("gone")


@task(process=True, max_attempts=1)
def query():
    Order.objects.count()
    return {"process": os.getpid(), "backend": connection.connection.info.backend_pid}


@task(process=True)
def leave_open():
    connection.cursor().execute("begin")


@task(process=True, max_attempts=1)
def crash():
    os._exit(7)


@task(process=True, memory_limit=2**30, max_attempts=1)
def hoard():
    return len(bytes(2**31))


@task(process=True, timeout=timedelta(seconds=0.5), max_attempts=1)
def hang_in_process():
    time.sleep(600)


@task(timeout=timedelta(seconds=0.2), max_attempts=1)
async def hang_async():
    await asyncio.sleep(600)


@task(timeout=timedelta(seconds=0.2), max_attempts=1)
def hang_in_thread():
    while not current_job().cancel_requested:
        time.sleep(0.01)


@task(process=True)
def wait_in_process(started: str):
    Path(started).touch()
    time.sleep(600)


@task()
async def wait_async(started: str):
    Path(started).touch()
    await asyncio.sleep(600)


@task(schedule="0 3 L * *", retry_delay=HOUR)
def monthly():
    pass
