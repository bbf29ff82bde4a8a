"""Tasks that return what they were given, also from a process of their own."""

from decimal import Decimal

from pgbaton import task


@task("mail")
def book(amount: Decimal, rate: float, note=None):
    return repr((amount, type(rate), type(note)))


@task("mail")
async def book_async(amount: Decimal, rate: float, note=None):
    return book(amount, rate, note)


@task("mail", process=True, aliases=["book_elsewhere"])
def book_in_process(amount: Decimal, rate: float, note=None):
    return book(amount, rate, note)


def unwrapped(job):
    return {**job.payload["data"]}
