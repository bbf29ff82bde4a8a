"""Releases as `make freeze` kept them, a next version of the checkout, and digests of a catalog."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psycopg

from pgbaton import _assemble, embedded

HERE = Path(__file__).parent
CHECKOUT = _assemble.source_root()
RELEASES = (CHECKOUT / "migrations" / "releases.txt").read_text().split()
EARLIER = [release for release in RELEASES if release != _assemble.version(CHECKOUT)]
LAST = EARLIER[-1]
ONLINE = EARLIER[EARLIER.index("0.6.0") :]  # these upgrade while programs run
FORMAT_1 = "0.1.0.dev0"  # the SQL of commit 0565f29
MAIN_AFTER_RELEASE = "0.2.0.dev0"  # commit 2074259: the SQL of 0.1.0 under this version
PSQL = shutil.which("psql", path=f"{embedded.default_bindir().path}:{os.environ['PATH']}") or "psql"
DIGEST = (HERE / "digest.sql").read_text().encode()

Fact = tuple[str, str, str]

# What the next version does to tables that exist, and what a fresh one has from the start.
NEXT_TABLES = """
-- locks: queue
alter table pgbaton.queue add column color text not null default 'grey';
create index queue_color_idx on pgbaton.queue (color) where color <> 'grey';
create table pgbaton.board (
    id bigint generated always as identity constraint board_pkey primary key,
    name text not null
) with (fillfactor = 80);
"""
NEXT_COMMENT = "comment on column pgbaton.queue.color is 'Colour on the board.';\n"
NEXT_FUNCTION = """-- Colour of a queue.
create or replace function pgbaton.queue_color(queue text)
returns text
language sql stable security definer
set search_path = pg_catalog, pg_temp
as $$ select q.color from pgbaton.queue as q where q.name = queue_color.queue $$;
"""
NEXT_VIEW = """
create or replace view pgbaton.boards as select b.name from pgbaton.board as b;
comment on view pgbaton.boards is 'Names of the boards.';
"""


def unpack(release: str, into: Path) -> Path:
    """The package of a release, as an environment that has it installed; returns its folder."""
    with tarfile.open(HERE / "releases" / f"{release}.tar.xz") as archive:
        archive.extractall(into, filter="data")
    return into / "pgbaton"


def scripts_of(package: Path, into: Path) -> Path:
    """Writes the install scripts of a release with its own assembler."""
    command = [sys.executable, "-I", "-S", str(package / "_assemble.py"), str(into)]
    subprocess.run(command, check=True)
    return into


def install_scripts(version: str, into: Path) -> Path:
    """Writes the scripts of an earlier version as its own assembler did; returns their folder."""
    release = "0.1.0" if version == MAIN_AFTER_RELEASE else version
    package = unpack(release, into)
    edit(package / "_sql/sql/pgbaton.control", release, version)
    return scripts_of(package, into / "scripts")


def edit(file: Path, old: str, new: str) -> None:
    text = file.read_text("utf-8")
    assert old in text, f"{file.name} no longer has {old!r}"
    file.write_text(text.replace(old, new), "utf-8")


def copy_checkout(into: Path) -> Path:
    for folder in ("sql", "functions", "migrations"):
        shutil.copytree(CHECKOUT / folder, into / folder)
    return into


def next_version(into: Path) -> Path:
    """A source tree after the checkout, with each kind of change that a later commit may make."""
    copy_checkout(into)
    version = _assemble.version(into)
    edit(into / "sql/pgbaton.control", version, f"{_assemble.number(version)[0] + 1}.0.0")
    with (into / "migrations/versions.txt").open("a") as versions:
        versions.write(f"{version} {_assemble.digest(CHECKOUT)}\n")
    number = len(_assemble.migration_files(into)) + 1
    (into / f"migrations/{number:04}_boards.sql").write_text(NEXT_TABLES)
    (into / "sql/schema/99_boards.sql").write_text(NEXT_TABLES + NEXT_COMMENT)
    (into / "sql/replay/95_boards.sql").write_text(NEXT_VIEW)
    edit(into / "sql/replay/10_views.sql", "as blocked_duration", "as blocked_duration, q.color")
    (into / "functions/monitor/queue_color.sql").write_text(NEXT_FUNCTION)
    # A public function gets another argument.
    edit(into / "functions/monitor/wake_ups.sql", "wake_ups()", "wake_ups(unused text default '')")
    # An internal function that running calls need goes away.
    for file in _assemble.function_files(into):
        text = file.read_text("utf-8")
        file.write_text(re.sub(r"\b_add_batch\b", "_insert_batch", text), "utf-8")
    renamed = next(into.glob("functions/**/_add_batch.sql"))
    renamed.rename(renamed.with_stem("_insert_batch"))
    return into


def run_script(dsn: str, file: Path) -> None:
    """Runs a script with psql, as a user would."""
    subprocess.run(
        [PSQL, "-X", "-q", dsn, "-f", str(file)], check=True, capture_output=True, text=True
    )


def facts(conn: psycopg.Connection[Any]) -> set[Fact]:
    """All that the catalog says of the schema pgbaton; never empty."""
    # As bytes and without parameters: a % in it means nothing.
    rows = set(conn.execute(DIGEST).fetchall())
    kinds = {kind for kind, _, _ in rows}
    missing = {"schema", "relation", "column", "index", "function", "grant", "view"} - kinds
    assert not missing, f"the digest says nothing of {missing}"
    return rows


def differences(one: set[Fact], other: set[Fact]) -> list[str]:
    """What only one of two catalogs says, in words for an assertion."""
    return list(_lines("-", one - other)) + list(_lines("+", other - one))


def _lines(sign: str, some: set[Fact]) -> Iterator[str]:
    for fact in sorted(some):
        yield f"{sign} {' | '.join(fact)}"
