"""Installs the schema pgbaton into a database, or upgrades it: one transaction of plain SQL."""

from __future__ import annotations

import logging
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any, Literal

import psycopg
from psycopg import sql
from psycopg.rows import tuple_row

from pgbaton import _assemble
from pgbaton._connection.blockers import naming_blockers
from pgbaton._connection.dsn import resolve
from pgbaton._util.text import sentence

log = logging.getLogger("pgbaton.install")

Outcome = Literal["installed", "unchanged", "replaced", "upgraded"]

_STAMP = re.compile(r"^pgbaton (\S+) build (\w+)")
_VERSION_BODY = re.compile(r"select '(\d+\.\d+\.\d+[^']*)'(?: /\* build (\w+))?")
# From the catalog alone, so that it needs no privilege.
_LOOK = """
    select obj_description(n.oid, 'pg_namespace'), p.prosrc, e.oid is not null,
        pg_get_userbyid(n.nspowner) = current_user and not exists (
            select from pg_catalog.pg_depend as d
            where d.refclassid = n.tableoid and d.refobjid = n.oid and d.deptype = 'n'
        )
    from pg_catalog.pg_namespace as n
    left join pg_catalog.pg_extension as e on e.extname = 'pgbaton'
    left join pg_catalog.pg_proc as p
        on p.pronamespace = n.oid and p.proname = 'version' and p.prosecdef and p.pronargs = 0
    where n.nspname = 'pgbaton'
"""
# What `drop schema pgbaton cascade` would drop or change, beyond the schema's own contents.
_DEPENDENTS = """
    with recursive own (classid, objid) as (
        select 'pg_namespace'::regclass::oid, 'pgbaton'::regnamespace::oid
        union
        select d.classid, d.objid
        from own inner join pg_depend as d on (d.refclassid, d.refobjid) = (own.classid, own.objid)
        where d.deptype = 'i' or case d.classid::regclass::text
            when 'pg_attrdef' then d.deptype = 'a'
            when 'pg_default_acl' then true
            when 'pg_trigger' then d.deptype = 'a' and exists (
                select from pg_trigger as t inner join pg_proc as p on p.oid = t.tgfoid
                where t.oid = d.objid and p.pronamespace = 'pgbaton'::regnamespace
            )
            else (pg_identify_object(d.classid, d.objid, 0)).schema = 'pgbaton'
                and d.classid <> 'pg_extension'::regclass
        end
    )
    select distinct pg_describe_object(d.classid, d.objid, d.objsubid)
    from own inner join pg_depend as d on (d.refclassid, d.refobjid) = (own.classid, own.objid)
    where (d.classid, d.objid) not in (table own)
        and (pg_identify_object(d.classid, d.objid, 0)).schema is distinct from 'pg_toast'
    order by 1
"""
_INDEX_LOCK = "pg_catalog.hashtextextended('pgbaton.indexes', 0)"
_FOREIGN_SCHEMA = (
    "a schema named pgbaton exists that pgbaton did not create: to install into it, it must be"
    " empty and belong to the role that installs"
)
_UPDATE_EXTENSION = "run make install on the server, then alter extension pgbaton update"


class InstallError(RuntimeError):
    """The schema is there, but is not what was to be installed; the message is one sentence."""


@dataclass(frozen=True)
class Installed:
    """What a database has; the build may be unknown, and a foreign schema has no version."""

    version: str
    build: str
    is_extension: bool

    @property
    def is_current(self) -> bool:
        """Whether it is the build of this package."""
        return (self.version, self.build) == (version(), build())

    @property
    def is_newer(self) -> bool:
        """Whether its version is later than that of this package."""
        return _assemble.precedence(self.version or "0") > _assemble.precedence(version())


def version() -> str:
    return _assemble.version(_assemble.source_root())


def build() -> str:
    """The digest of the scripts that this package installs."""
    return _assemble.digest(_assemble.source_root())


def installed(conn: psycopg.Connection[Any]) -> Installed | None:
    """None without the schema, or with an empty one that this role owns and can install into."""
    with conn.cursor(row_factory=tuple_row) as cursor:
        row = cursor.execute(_LOOK).fetchone()
    if row is None:
        return None
    comment, version_body, is_extension, is_prepared = row
    stamp = _STAMP.match(comment or "") or _VERSION_BODY.search(version_body or "")
    if not stamp:
        return None if is_prepared else Installed("", "", is_extension)
    return Installed(stamp[1], stamp[2] or "", is_extension)


def has_stray_grants(conn: psycopg.Connection[Any]) -> bool:
    """Whether a restore has left functions or tables open. `install` and `upgrade` close them."""
    return bool(_values(conn, _assemble.stray_grants_query(_assemble.source_root())))


def install(target: psycopg.Connection[Any] | str, *, replace: bool = False) -> Outcome:
    """Installs if there is nothing yet; `replace` drops what is there, with all its jobs, first.

    It refuses to replace an installation on which anything outside its schema depends.
    An existing installation of this build only loses the privileges that a restore left open.
    Runs in a transaction of its own, so a connection must not be inside one.
    """
    with _connected(target) as conn, _alone(conn):
        found = installed(conn)
        if found and not replace:
            _require_same(found)
            if has_stray_grants(conn):
                conn.execute(_assemble.role_statements(_assemble.source_root()).encode())
            return "unchanged"
        if found:
            _drop(conn, found)
        # Without parameters psycopg sends the text as it is: many statements, no % expansion.
        conn.execute(_assemble.statements(_assemble.source_root()).encode())
    return "replaced" if found else "installed"


def upgrade(target: psycopg.Connection[Any] | str) -> Outcome:
    """Upgrades any earlier build; jobs, grants and views stay, and workers can keep running.

    The upgrade is one transaction, so a connection must not be inside one. New indexes of large
    tables are built concurrently before it. Afterwards, also when there was nothing to upgrade,
    missing roles are set up and obsolete internal functions dropped; a failed drop is only logged.
    Privileges that a restore left open are always revoked.

    Args:
        target (psycopg.Connection | str): a connection, or a DSN.

    Returns:
        Outcome: upgraded, or unchanged when this build is installed already.

    Raises:
        InstallError: pgbaton is not installed, the database is newer, or it has the extension and
            the server lacks the files of this build.
        psycopg.errors.LockNotAvailable: a long transaction is in the way; nothing was changed.
    """
    with _connected(target) as conn:
        with naming_blockers(conn):
            _build_indexes(conn)
            outcome = _upgrade(conn)
        try:
            with _alone(conn):
                conn.execute(_assemble.cleanup_statements(_assemble.source_root()).encode())
        except psycopg.Error as error:
            log.warning("obsolete functions are left for the next upgrade: %s", sentence(error))
    return outcome


def _upgrade(conn: psycopg.Connection[Any]) -> Outcome:
    root = _assemble.source_root()
    dsn, password = conn.info.dsn, conn.info.password
    outcome: Outcome | None = None
    try:
        with _alone(conn):
            found = installed(conn)
            if found is None:
                raise InstallError("pgbaton is not installed in this database: run pgbaton install")
            _require_upgradable(found)
            if found.is_current:
                conn.execute(_assemble.role_statements(root).encode())
            elif found.is_extension:
                _update_extension(conn)
            else:
                conn.execute(_assemble.upgrade_statements(root).encode())
            outcome = "unchanged" if found.is_current else "upgraded"
    except psycopg.errors.ObjectNotInPrerequisiteState as error:
        said = (error.diag.message_primary, error.diag.message_hint)
        raise InstallError(". ".join(filter(None, said))) from error
    except psycopg.Error:
        # The reply to the commit may be all that was lost.
        if outcome != "upgraded" or not _is_current(dsn, password):
            raise
    return outcome


def _is_current(dsn: str, password: str) -> bool:
    """Whether a new connection finds this build, once any upgrade in progress has ended."""
    with (
        suppress(psycopg.Error),
        psycopg.connect(dsn, password=password or None, connect_timeout=10) as conn,
        conn.transaction(),
    ):
        conn.execute(f"set local lock_timeout = '10s';\n{_assemble.SERIALIZE}".encode())
        found = installed(conn)
        return found is not None and found.is_current
    return False


def _build_indexes(conn: psycopg.Connection[Any]) -> None:
    """Builds the indexes that pending migrations would build while every call waits."""
    query = _assemble.index_query(_assemble.source_root())
    with _autocommit(conn):
        while _values(conn, query):
            # Polls, because a concurrent build would wait for a session that waits for the lock.
            if not _values(conn, f"select pg_try_advisory_lock({_INDEX_LOCK})")[0]:
                time.sleep(0.2)
                continue
            [timeout] = _values(conn, "select quote_literal(current_setting('lock_timeout'))")
            try:
                _values(conn, f"set lock_timeout = '{_assemble.INDEX_LOCK_TIMEOUT}'")
                for statement in _values(conn, query):
                    _values(conn, statement)
                return
            finally:
                if not conn.closed:
                    _values(conn, f"set lock_timeout = {timeout}")
                    _values(conn, f"select pg_advisory_unlock({_INDEX_LOCK})")


def _values(conn: psycopg.Connection[Any], statement: str) -> list[Any]:
    """Runs a statement and returns its first column, if it has one."""
    with conn.cursor(row_factory=tuple_row) as cursor:
        cursor.execute(statement.encode(), prepare=False)
        return [row[0] for row in cursor] if cursor.description else []


@contextmanager
def _autocommit(conn: psycopg.Connection[Any]) -> Iterator[None]:
    before, conn.autocommit = conn.autocommit, True
    try:
        yield
    finally:
        if not conn.closed:
            conn.autocommit = before


def _update_extension(conn: psycopg.Connection[Any]) -> None:
    """In two steps, so that another build of the same version is updated too."""
    missing = InstallError(f"the server lacks this build of the extension: {_UPDATE_EXTENSION}")
    try:
        for step in (_assemble.ANY_VERSION, version()):
            conn.execute(sql.SQL("alter extension pgbaton update to {}").format(step))
    except psycopg.errors.InvalidParameterValue as error:  # no update path
        raise missing from error
    found = installed(conn)
    if not (found and found.is_current):
        raise missing


@contextmanager
def _connected(target: psycopg.Connection[Any] | str) -> Iterator[psycopg.Connection[Any]]:
    """A connection outside any transaction."""
    if isinstance(target, str):
        with psycopg.connect(resolve(target), autocommit=True) as conn:
            conn.add_notice_handler(_log_warning)
            yield conn
    elif target.info.transaction_status != psycopg.pq.TransactionStatus.IDLE:
        raise InstallError("install needs a connection that is not inside a transaction")
    else:
        yield target


def _log_warning(notice: psycopg.errors.Diagnostic) -> None:
    if notice.severity_nonlocalized == "WARNING":
        log.warning("%s. %s", notice.message_primary, notice.message_hint or "")


@contextmanager
def _alone(conn: psycopg.Connection[Any]) -> Iterator[None]:
    """A transaction that excludes concurrent installs and upgrades."""
    with conn.transaction():
        conn.execute(_assemble.SERIALIZE.encode())
        yield


def _require_upgradable(found: Installed) -> None:
    if not found.version:
        raise InstallError(_FOREIGN_SCHEMA)
    if found.is_newer:
        raise InstallError(
            f"version {found.version} is installed, which is newer than this, {version()}: "
            "downgrades are not supported, use the package of that version"
        )


def _require_same(found: Installed) -> None:
    _require_upgradable(found)
    is_same_version = found.version == version()
    if not (is_same_version if found.is_extension else found.is_current):
        what = "another build of" if is_same_version else "version"
        how = (
            _UPDATE_EXTENSION if found.is_extension else "run pgbaton upgrade, which keeps all jobs"
        )
        raise InstallError(f"{what} {found.version} is installed and this is {version()}: {how}")


def _drop(conn: psycopg.Connection[Any], found: Installed) -> None:
    if found.is_extension:
        raise InstallError("pgbaton is an extension here: use drop extension and create extension")
    if not found.version:
        raise InstallError(_FOREIGN_SCHEMA)
    if dependents := _values(conn, _DEPENDENTS):
        more = f" and {len(dependents) - 5} more" if len(dependents) > 5 else ""
        raise InstallError(
            f"replacing pgbaton would also drop {'; '.join(dependents[:5])}{more}:"
            " drop or change these first, or run pgbaton upgrade"
        )
    conn.execute("drop schema pgbaton cascade")
