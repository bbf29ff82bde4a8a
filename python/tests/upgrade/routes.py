"""The two routes of installing and upgrading: plain SQL and the extension."""

from __future__ import annotations

import shutil
from dataclasses import dataclass, field
from pathlib import Path

import frozen
import psycopg
import pytest

from pgbaton import _assemble, embedded

# Values of the fixture `route`: the version to start from, and how it was installed.
# From "checkout" the upgrade goes to frozen.next_version, from the others to the checkout.
FROM_FORMAT_1 = [f"{frozen.FORMAT_1} plain", f"{frozen.FORMAT_1} extension"]
FROM_MAIN = [f"{frozen.MAIN_AFTER_RELEASE} plain", f"{frozen.MAIN_AFTER_RELEASE} extension"]
FROM_RELEASES = [f"{name} {how}" for name in frozen.EARLIER for how in ("plain", "extension")]
TO_NEXT = ["checkout plain", "checkout extension"]

_FRESH: dict[tuple[Path, bool], set[frozen.Fact]] = {}


def sampled_by_release(case: object) -> object:
    """Leaves a case to `make proof` if it starts with a release between the oldest and the last.

    An upgrade from the oldest runs every migration, and their checksums are frozen.
    """
    is_between = isinstance(case, str) and case.split()[0] in frozen.EARLIER[1:-1]
    return pytest.param(case, marks=pytest.mark.proof) if is_between else case


def routes(*names: object) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("route", list(map(sampled_by_release, names)), indirect=True)


@dataclass
class ExtensionServer:
    """A server of 18 or newer: it loads extensions from any folder."""

    server: embedded.Server
    folder: Path
    templates: set[str] = field(default_factory=set)

    def provide(self, scripts: Path) -> None:
        """Makes these scripts the ones that `create extension` and its updates find."""
        shutil.rmtree(self.folder / "extension", ignore_errors=True)
        shutil.copytree(scripts, self.folder / "extension")
        (self.folder / "extension").chmod(0o755)

    def database(self, name: str, tcp: bool = False, template: str = "template1") -> str:
        """A new database; one of that name is dropped first."""
        self.drop(name)
        with psycopg.connect(self.server.dsn(), autocommit=True) as conn:
            conn.execute(f'create database "{name}" template "{template}"'.encode())
        return self.server.dsn(dbname=name, tcp=tcp)

    def drop(self, name: str) -> None:
        with psycopg.connect(self.server.dsn(), autocommit=True) as conn:
            conn.execute(f'drop database if exists "{name}" with (force)'.encode())


@dataclass
class Upgrade:
    """From a release to a later source tree, in one of the two routes."""

    server: ExtensionServer
    is_extension: bool
    old: str
    scripts: Path  # of the release, of the later version, and between them
    tree: Path

    @property
    def new(self) -> str:
        return _assemble.version(self.tree)

    def install(self, version: str, name: str, tcp: bool = False) -> str:
        """A new database with this version in it, copied from a template; returns its DSN."""
        template = f"{version} {'extension' if self.is_extension else 'plain'}"
        if template not in self.server.templates:
            self.put(version, self.server.database(template))
            self.server.templates.add(template)
        return self.server.database(name, tcp, template)

    def put(self, version: str, dsn: str) -> None:
        """Installs this version into a database that is empty."""
        if self.is_extension:
            self._execute(dsn, f"create extension pgbaton version '{version}'")
        else:
            frozen.run_script(dsn, self.scripts / f"install-{version}.sql")

    def upgrade(self, dsn: str) -> None:
        if self.is_extension:
            self._execute(dsn, "alter extension pgbaton update")
        else:
            frozen.run_script(dsn, self.scripts / "upgrade.sql")

    def fresh_facts(self) -> set[frozen.Fact]:
        """The catalog of a fresh installation of the later version."""
        key = (self.tree, self.is_extension)
        if key not in _FRESH:
            with psycopg.connect(self.install(self.new, "fresh")) as conn:
                _FRESH[key] = frozen.facts(conn)
        return _FRESH[key]

    @staticmethod
    def _execute(dsn: str, statement: str) -> None:
        with psycopg.connect(dsn) as conn:
            conn.execute(statement.encode())


def story(dsn: str) -> None:
    """Jobs in every state, with and without keys; what runs is held by the token of a claim."""
    with psycopg.connect(dsn) as conn:
        conn.execute(STORY)


# Without create_queue's later parameters, so that every release can tell it.
STORY = """
    select pgbaton.create_queue('mail', max_attempts => 2, retry_delay => '0');
    select pgbaton.create_fifo_queue('orders', max_attempts => 1);
    select pgbaton.enqueue_batch('mail', array_fill('{"n": 1}'::jsonb, array[200]));
    select pgbaton.enqueue_batch('orders', array_fill('{"n": 2}'::jsonb, array[40]),
        array(select 'key ' || n % 8 from generate_series(1, 40) as n));
    select pgbaton.enqueue_job('mail', dedup_id => 'once', run_at => '2000-01-01 00:00+00');
    select pgbaton.claim_job_batch('done', '{mail}', batch_size => 30);
    select pgbaton.complete_claim((select max(lease_token) from pgbaton.span));
    select pgbaton.claim_job_batch('busy', '{mail}', batch_size => 20);
    select pgbaton.claim_job_batch('busy', '{orders}', batch_size => 8);
    select pgbaton.fail_job(
        (select min(lo) from pgbaton.span where singleton_key is not null and state = 'active'),
        'no',
        (select max(lease_token) from pgbaton.span)
    );
"""


def finish(dsn: str) -> int:
    """Ends what the story left, as workers and an operator would; returns how many jobs."""
    done = 0
    with psycopg.connect(dsn, autocommit=True) as conn:
        tokens = conn.execute(
            "select distinct lease_token from pgbaton.span where lease_token is not null"
        ).fetchall()
        for token in tokens:
            done += conn.execute("select pgbaton.complete_claim(%s)", token).fetchone()[0]
        conn.execute("select pgbaton.retry_jobs('orders')")
        while claimed := conn.execute(
            "select lease_token, count(*) from pgbaton.claim_job_batch('w', batch_size => 64)"
            " group by 1"
        ).fetchall():
            for token, count in claimed:
                completed = conn.execute("select pgbaton.complete_claim(%s)", [token]).fetchone()[0]
                assert completed == count
                done += completed
        left = conn.execute("select * from pgbaton.span").fetchall()
        assert left == []
    return done
