"""Servers that follow another one."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psycopg
from load import wait_until
from psycopg.conninfo import conninfo_to_dict

from pgbaton.embedded import Server, use_bindir

# temporary_server does without; what is committed has to be in the log file here.
DURABLE = {"synchronous_commit": "on"}
PRIMARY = {**DURABLE, "wal_level": "replica", "max_wal_senders": "4", "hot_standby": "on"}


@contextmanager
def standby_of(primary: Server, *, synchronous: bool) -> Iterator[Server]:
    """A server that follows another one."""
    home = Path(tempfile.mkdtemp(prefix="/tmp/pgbaton-standby-"))
    owner = primary.data.stat()
    shutil.chown(home, owner.st_uid, owner.st_gid)
    copy = [primary.programs() / "pg_basebackup", "--write-recovery-conf", "--checkpoint=fast"]
    copy += ["--wal-method=stream", f"--pgdata={home / 'data'}", f"--dbname={primary.dsn()}"]
    command = [str(part) for part in copy]
    subprocess.run(command, check=True, cwd="/", user=owner.st_uid, group=owner.st_gid)
    (home / "lock").touch()  # the mark of a server of pgbaton
    shutil.copy(primary.home / "password", home / "password")
    programs = use_bindir(primary.bindir)
    standby = Server(programs, home, durable=False, settings=DURABLE, throw_away=True)
    with standby:
        if synchronous:
            be_synchronous(primary)
        yield standby


def be_synchronous(primary: Server) -> None:
    with psycopg.connect(primary.dsn(), autocommit=True) as admin:
        admin.execute("alter system set synchronous_standby_names = '*'")
        admin.execute("select pg_reload_conf()")
        state = "select sync_state from pg_stat_replication"
        wait_until(lambda: admin.execute(state).fetchall() == [("sync",)], "a standby in sync")


def either(*servers: Server) -> str:
    """A DSN that finds whichever of them takes writes."""
    parts = [conninfo_to_dict(server.dsn()) for server in servers]
    hosts = ",".join(str(part["host"]) for part in parts)
    ports = ",".join(str(part["port"]) for part in parts)
    return (
        f"user=postgres dbname=postgres host={hosts} port={ports} target_session_attrs=read-write"
    )


def promote(standby: Server) -> None:
    with psycopg.connect(standby.dsn(), autocommit=True) as conn:
        # A call that waits holds a snapshot, which conflicts with the WAL that is still to replay.
        assert conn.execute("select pg_promote(wait => false)").fetchone() == (True,)

        def is_promoted() -> bool:
            try:
                return conn.execute("select pg_is_in_recovery()").fetchone() == (False,)
            except psycopg.errors.SerializationFailure:
                return False

        wait_until(is_promoted, "the promotion")


def catch_up(primary: Server, standby: Server) -> None:
    """Waits until the standby has replayed all that is committed."""
    with psycopg.connect(primary.dsn()) as source, psycopg.connect(standby.dsn()) as copy:
        written = source.execute("select pg_current_wal_flush_lsn()::text").fetchone()
        has_it = "select where pg_last_wal_replay_lsn() >= %s::pg_lsn"
        wait_until(lambda: copy.execute(has_it, written).rowcount, "the standby to catch up")


def crash(server: Server) -> None:
    """As `pg_ctl stop -m immediate`."""
    pid = int((server.data / "postmaster.pid").read_text().splitlines()[0])
    os.kill(pid, signal.SIGQUIT)
    wait_until(lambda: not server.is_running(), "the server to stop")
