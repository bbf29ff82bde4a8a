"""The commands version, install, upgrade, spark-zip and demo."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import psycopg
import typer

from pgbaton import install as installer
from pgbaton._packaging.spark_zip import write_zip
from pgbaton._util.extras import extra
from pgbaton.cli._errors import fail, say
from pgbaton.cli._hints import in_commands
from pgbaton.cli._io import Dsn, Yes, confirm


def note_outcome(outcome: installer.Outcome) -> None:
    said = {
        "installed": f"installed pgbaton {installer.version()}",
        "unchanged": f"pgbaton {installer.version()} is installed already",
        "upgraded": f"upgraded to pgbaton {installer.version()}",
        "replaced": f"dropped pgbaton with all its jobs, installed {installer.version()}",
    }
    say(said[outcome])


def _say_notice(notice: psycopg.errors.Diagnostic) -> None:
    say(f"{notice.message_primary}. {in_commands(notice.message_hint or '')}")


def version() -> None:
    """Print the version."""
    print(installer.version())


def install(
    dsn: Dsn = "",
    replace: Annotated[
        bool, typer.Option("--replace", help="Drop the schema pgbaton with all its jobs first.")
    ] = False,
    yes: Yes = False,
    or_upgrade: Annotated[
        bool, typer.Option("--upgrade", help="Upgrade instead if pgbaton is installed already.")
    ] = False,
) -> None:
    """Install the schema pgbaton in one transaction."""
    if replace:
        confirm("Drop the schema pgbaton with all its jobs?", yes)
    with psycopg.connect(dsn, autocommit=True) as conn:
        if or_upgrade and not replace and installer.installed(conn):
            return upgrade(dsn)
        conn.add_notice_handler(_say_notice)
        note_outcome(installer.install(conn, replace=replace))
        if conn.execute("select where to_regrole('pgbaton_operator') is null").fetchall():
            say(
                "the pgbaton roles were not created, which takes CREATEROLE; the owner needs none."
                " To add them later, run pgbaton upgrade as a role with CREATEROLE, and then as the"
                " owner."
            )


def upgrade(dsn: Dsn = "") -> None:
    """Upgrade any earlier build in one transaction; jobs, grants and views stay."""
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.add_notice_handler(_say_notice)
        note_outcome(installer.upgrade(conn))


def spark_zip(
    out: Annotated[Path, typer.Option(help="The file to write.")] = Path("pgbaton-spark.zip"),
) -> None:
    """Write this package as one file for `spark-submit --py-files`."""
    size = write_zip(out)
    say(f"wrote {out}, {size:,} bytes; the workers also need psycopg and pyarrow")


def demo(
    sample: Annotated[
        int | None,
        typer.Option(min=1, help="Use only this many of the 336,776 flights, from the first."),
    ] = None,
    out: Annotated[Path, typer.Option(help="Folder for the report: Parquet and a plot.")] = Path(
        "pgbaton-demo"
    ),
) -> None:
    """Push a year of flights through Spark and the queue, in a new database, pgbaton_demo."""
    with extra("demo"):
        from pgbaton.demo import Stuck
        from pgbaton.demo.run import run

        try:
            passed = run(sample, Path(out))
        except Stuck as error:
            fail(str(error))
    raise typer.Exit(0 if passed else 1)
