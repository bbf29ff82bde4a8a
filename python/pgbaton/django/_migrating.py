"""The operations of the app's migrations."""

from __future__ import annotations

import sys
from typing import Any, TextIO

import psycopg
from django.db import connections, router
from django.db.migrations.exceptions import IrreversibleError
from django.db.migrations.operations.base import Operation

from pgbaton import install
from pgbaton._util.text import printable, sentence
from pgbaton.django._connections import has_no_migrations, problem_of


class InstallOrUpgrade(Operation):
    """Installs pgbaton or upgrades it to this package's version. Skips non-PostgreSQL databases."""

    reduces_to_sql = False
    reversible = True

    def state_forwards(self, app_label: str, state: Any) -> None:
        """Changes no models."""

    def database_forwards(
        self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any
    ) -> None:
        wrapper = schema_editor.connection
        if wrapper.vendor != "postgresql" or not router.allow_migrate(wrapper.alias, app_label):
            return
        if problem := problem_of(wrapper.alias):
            raise install.InstallError(problem)
        wrapper.ensure_connection()
        install_or_upgrade(wrapper.connection)

    def database_backwards(
        self, app_label: str, schema_editor: Any, from_state: Any, to_state: Any
    ) -> None:
        raise IrreversibleError(
            "this would drop all jobs: if you want that, run drop schema pgbaton cascade, then"
            " migrate pgbaton zero --fake"
        )

    def describe(self) -> str:
        return "Install or upgrade the schema pgbaton"


def install_or_upgrade(connection: Any) -> None:
    found = install.installed(connection)
    if found is None:
        install.install(connection)
    elif not found.is_current or install.has_stray_grants(connection):
        _upgrade(connection)


def _upgrade(connection: Any) -> None:
    """Prints the upgrade's warnings, which Django's connection would drop."""

    def show(notice: psycopg.errors.Diagnostic) -> None:
        if notice.severity_nonlocalized == "WARNING":
            text = f"pgbaton: {notice.message_primary}. {notice.message_hint or ''}"
            print(printable(text), file=sys.stderr)

    connection.add_notice_handler(show)
    try:
        install.upgrade(connection)
    finally:
        connection.remove_notice_handler(show)


def install_for_tests(using: str) -> None:
    """Installs in a test database that is built without migrations.

    Elsewhere, turning the migrations off means that somebody else installs. A failure is only
    reported, since the tests may not need pgbaton.
    """
    if not has_no_migrations() or problem_of(using) or not router.allow_migrate(using, "pgbaton"):
        return
    wrapper = connections[using]
    name, test_name = wrapper.settings_dict["NAME"] or "", wrapper.settings_dict["TEST"].get("NAME")
    if not (name == test_name if test_name else name.startswith("test_")):
        return
    wrapper.ensure_connection()
    try:
        if install.installed(wrapper.connection) is None:
            install.install(wrapper.connection)
    except (install.InstallError, psycopg.Error) as error:
        reason = sentence(error) if isinstance(error, psycopg.Error) else error
        print(f"pgbaton was not installed: {reason}", file=sys.stderr)


def upgrade_installed(using: str, plan: Any, verbosity: int, stdout: TextIO) -> None:
    """Upgrades an existing installation, whether or not a Django migration is pending.

    One that is not ours to change is reported and left alone, so that the application's own
    migrations still run, for example when a deployment is rolled back.
    """
    is_backwards = any(backwards for _, backwards in plan or ())
    if is_backwards or problem_of(using) or not router.allow_migrate(using, "pgbaton"):
        return
    connections[using].ensure_connection()
    connection = connections[using].connection
    found = install.installed(connection)
    if found is None or (found.is_current and not install.has_stray_grants(connection)):
        return
    try:
        _upgrade(connection)
    except (install.InstallError, psycopg.errors.InsufficientPrivilege) as error:
        reason = sentence(error) if isinstance(error, psycopg.Error) else error
        print(f"pgbaton was not upgraded: {reason}", file=sys.stderr)
    else:
        if found.is_current:
            said = (
                "A restore has left pgbaton open to other roles: run pgbaton upgrade as its owner."
                if install.has_stray_grants(connection)
                else "Revoked the privileges on pgbaton that a restore had left open."
            )
            print(said, file=sys.stderr)
        elif verbosity:
            stdout.write(f"Upgraded pgbaton from {found.version} to {install.version()}.\n")
