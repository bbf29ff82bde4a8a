"""Runs the demo: enqueue, drain, a failure that blocks one aircraft, repair, verification."""

from __future__ import annotations

import logging
import os
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

import psycopg
from psycopg import sql
from psycopg.conninfo import conninfo_to_dict, make_conninfo
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as F
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeElapsedColumn
from rich.table import Table

from pgbaton.client import Client
from pgbaton.demo import Stuck, _flights
from pgbaton.demo._checks import Check, Legs, check_history, check_workers, waits, walk
from pgbaton.demo._flights import pipeline
from pgbaton.demo._handler import AIRCRAFT, Leg, flight_log, handler_for, is_unplanned
from pgbaton.demo._java import java_for_spark
from pgbaton.demo._next_steps import next_steps, printable_dsn
from pgbaton.embedded import Server, ServerError
from pgbaton.install import install
from pgbaton.models import BlockedKey
from pgbaton.spark import Enqueued, Processed

DATABASE = "pgbaton_demo"
POLL_SECONDS = 1.0
DRAIN_TIMEOUT = timedelta(hours=1)
REPORTED = ["state", "singleton_key", "payload", "result"]
console = Console(highlight=False, soft_wrap=True)


@dataclass(frozen=True)
class Drain:
    """Statistics of draining the queues."""

    before_repair: Processed
    blocked: list[BlockedKey]
    after_repair: Processed

    @property
    def rate(self) -> float:
        return self.before_repair.completed / self.before_repair.seconds


def run(sample: int | None, folder: Path) -> bool:
    """Whether all checks passed. The report of the pipeline is written to the folder."""
    dsn = fresh_database()
    with (
        java_for_spark() as java,
        _flights.spark_session() as spark,
        pipeline().flights_csv() as csv,
        psycopg.connect(dsn, autocommit=True) as connection,
        Client(connection=connection) as client,
    ):
        console.print(f"Spark {spark.version} on {java}, database {DATABASE}", markup=False)
        legs = pipeline().read_legs(spark, csv, sample).cache()
        expected = _flights.legs_by_aircraft(legs)
        busiest = most_legs(expected)
        broken = Leg(busiest, max(1, expected[busiest] // 4))

        filled = fill_queues(client, dsn, legs, sum(expected.values()))
        drain = drain_queues(spark, client, dsn, broken, sum(expected.values()))
        ended = pipeline().read_outcomes(spark, dsn, filled).select(*REPORTED).cache()
        flown = _flights.busiest_aircraft(ended)
        report = pipeline().daily_delays(ended).cache()
        pipeline().write_report(report, folder)
        found = walk(connection)
        completed = drain.before_repair.completed + drain.after_repair.completed
        print_summary(filled, drain, waits(connection), found.violations, flown)
        passed = print_checks(
            [
                check_block(drain, broken, expected),
                *check_workers(connection, completed, sum(expected.values())),
                *check_history(connection, found, expected),
                Check(
                    "Spark finds the same aircraft with most legs in the outcomes",
                    flown[:2] == (busiest, expected[busiest]),
                    f"{flown[0]} with {flown[1]} legs",
                ),
                check_report(spark, folder, sum(expected.values())),
            ]
        )
        client.sample_queues()  # no worker is left to do it
    # The socket of the embedded server needs no password.
    where = dsn if own_dsn() else Server().dsn(dbname=DATABASE)
    print_next_steps(printable_dsn(where), folder)
    return passed


def own_dsn() -> str | None:
    """PGBATON_DSN, unless it is the embedded server's socket, which JDBC cannot use."""
    dsn = os.environ.get("PGBATON_DSN") or None
    with suppress(ServerError, OSError):
        if dsn and dsn == Server().dsn(dbname=str(conninfo_to_dict(dsn).get("dbname"))):
            return None
    return dsn


def fresh_database() -> str:
    """An empty database with pgbaton, in the server of PGBATON_DSN or the embedded one."""
    maintenance = own_dsn() or embedded_dsn()
    name = sql.Identifier(DATABASE)
    with psycopg.connect(maintenance, autocommit=True) as connection:
        connection.execute(sql.SQL("drop database if exists {} with (force)").format(name))
        connection.execute(sql.SQL("create database {}").format(name))
    dsn = make_conninfo(maintenance, dbname=DATABASE)
    install(dsn)
    return dsn


def embedded_dsn() -> str:
    server = Server()
    server.start()
    return server.dsn(tcp=True)  # JDBC knows no unix sockets


def most_legs(legs: Legs) -> str:
    return min((name for name in legs if name), key=lambda name: (-legs[name], name))


def fill_queues(client: Client, dsn: str, legs: DataFrame, total: int) -> list[Enqueued]:
    """One job for each leg: in order per aircraft, or without order where it is not known."""
    pipeline().create_queues(client)
    client.sample_queues()  # the charts start here; the workers' maintenance continues them
    with progress_bar("enqueue", total, lambda: live_jobs(client)):
        filled: list[Enqueued] = pipeline().enqueue_legs(legs, dsn)
    return filled


def drain_queues(spark: SparkSession, client: Client, dsn: str, broken: Leg, total: int) -> Drain:
    """All but the aircraft that breaks down; that one too once it is repaired."""

    def fly() -> Processed:
        done: Processed = pipeline().fly_legs(
            spark, dsn, handler_for(broken), lifespan=flight_log, timeout=DRAIN_TIMEOUT
        )
        if done.timed_out:
            raise Stuck(f"{done.unfinished} jobs were still left after {DRAIN_TIMEOUT}")
        return done

    logging.getLogger("pgbaton.spark").addFilter(is_unplanned)
    with progress_bar("process", total, lambda: total - live_jobs(client)):
        before_repair = fly()
        blocked = client.blocked_keys(AIRCRAFT)
        console.print(blocked_table(blocked))
        for key in blocked:
            client.retry_job(AIRCRAFT, key.job_id)
        return Drain(before_repair, blocked, fly())


def live_jobs(client: Client) -> int:
    return sum(
        q.pending + q.scheduled + q.waiting + q.processing + q.retrying + q.recovered + q.dlq
        for q in client.live_stats()
    )


def check_block(drain: Drain, broken: Leg, expected: Legs) -> Check:
    """While it was blocked: one aircraft, at the right leg, and all others had finished."""
    behind = expected[broken.tailnum] - broken.number
    seen = [(key.singleton_key, key.waiting_count) for key in drain.blocked]
    done = drain.before_repair
    counts = (done.completed, done.failed, done.blocked)
    return Check(
        "one broken aircraft was blocked while all others finished",
        seen == [(broken.tailnum, behind)]
        and counts == (sum(expected.values()) - behind - 1, 1, behind),
        f"blocked {seen}; completed, failed and blocked by then: {counts}",
    )


def check_report(spark: SparkSession, folder: Path, total: int) -> Check:
    """Checks the report that the pipeline wrote."""
    days = spark.read.parquet(str(folder / "daily_delays"))
    counted = days.agg(F.sum("flights")).first()
    found = counted[0] if counted else None
    return Check("the report counts every leg", found == total, f"{found} of {total}")


@contextmanager
def progress_bar(what: str, total: int, done: Callable[[], int]) -> Iterator[None]:
    """A thread asks for the count, so that Spark is called where Ctrl-C arrives."""
    columns = (
        TextColumn("{task.description:8}"),
        BarColumn(),
        MofNCompleteColumn(),
        TimeElapsedColumn(),
    )
    with Progress(*columns, console=console) as progress:
        task = progress.add_task(what, total=total)
        has_ended = threading.Event()

        def follow() -> None:
            while not has_ended.wait(POLL_SECONDS):
                progress.update(task, completed=done())

        follower = threading.Thread(target=follow, daemon=True)
        follower.start()
        try:
            yield
        finally:
            has_ended.set()
            follower.join()
        progress.update(task, completed=done())


def blocked_table(blocked: list[BlockedKey]) -> Table:
    table = Table("key", "state", "attempts", "last error", "waiting", title="blocked_keys")
    for key in blocked:
        error = key.last_error or ""
        table.add_row(
            key.singleton_key, key.state, str(key.attempts), error, str(key.waiting_count)
        )
    return table


def print_summary(
    filled: list[Enqueued],
    drain: Drain,
    waits: tuple[float, float],
    violations: int,
    flown: tuple[str, int, int],
) -> None:
    jobs = sum(part.inserted for part in filled)
    seconds = sum(part.seconds for part in filled)
    table = Table("what", "seen", title="pgbaton demo")
    for what, seen in (
        ("jobs", f"{jobs:,}"),
        ("enqueued", f"{jobs / seconds:,.0f} jobs/s through {filled[0].method}"),
        ("drained", f"{drain.rate:,.0f} jobs/s by default workers in Spark's tasks"),
        ("wait from enqueue to claim", f"p50 {waits[0]:.1f} s, p99 {waits[1]:.1f} s"),
        ("blocked keys seen", str(len(drain.blocked))),
        ("order violations", str(violations)),
        ("most legs", f"{flown[0]}: {flown[1]} legs between {flown[2]} airports"),
    ):
        table.add_row(what, seen)
    console.print(table)


def print_checks(checks: list[Check]) -> bool:
    for check in checks:
        outcome = "[green]ok[/]" if check.holds else "[red]FAILED[/]"
        console.print(f"{outcome} {check.what}" + ("" if check.holds else f": {check.found}"))
    return all(check.holds for check in checks)


def print_next_steps(where: str, folder: Path) -> None:
    """Prints links and commands to try. The database stays until the next demo."""
    console.print("[bold]what to look at now[/]")
    for what, how in next_steps(where, folder):
        console.print(f"  {what}\n    {how}", markup=False, emoji=False)
