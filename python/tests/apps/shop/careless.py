"""Tasks that leave a transaction open. Each first writes an order with the note `lost`."""

from asgiref.sync import sync_to_async
from django.db import connection, transaction
from django.tasks import task

from shop.models import Order

UNFINISHED = []


def leave_open(how: str, raises: bool = False) -> None:
    match how:
        case "begin" | "aborted":
            connection.cursor().execute("begin")
        case "autocommit":
            transaction.set_autocommit(False)
        case "atomic":
            UNFINISHED.append(block := transaction.atomic())
            block.__enter__()
    Order.objects.create(note="lost")
    if how == "aborted":
        try:
            connection.cursor().execute("select 1 / 0")
        except Exception:
            return
    if raises:
        raise KeyError(how)


@task(priority=10)
def in_thread(how: str, raises: bool = False) -> None:
    leave_open(how, raises)


@task(priority=10)
async def in_coroutine(how: str, raises: bool = False) -> None:
    await sync_to_async(leave_open)(how, raises)


@task
def write(note: str, commits: bool = False) -> None:
    Order.objects.create(note=note)
    if commits:
        transaction.commit()


@task
def read() -> int:
    return Order.objects.count()
