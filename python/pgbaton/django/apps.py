"""The app: `pgbaton.django` in INSTALLED_APPS."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any

from django.apps import AppConfig
from django.core import checks
from django.db.models.signals import post_migrate, pre_migrate


class PgbatonConfig(AppConfig):
    """`migrate` installs or upgrades pgbaton, and sets up the queues of the setting TASKS."""

    name = "pgbaton.django"
    label = "pgbaton"
    verbose_name = "pgbaton"

    def ready(self) -> None:
        pre_migrate.connect(upgrade, sender=self)
        post_migrate.connect(set_up_queues, sender=self)
        checks.register(check_settings, "pgbaton")
        # `manage.py check` runs the checks of Django's tasks only once they are imported.
        import_module("django.tasks")


def check_settings(**_: Any) -> list[checks.CheckMessage]:
    """Names what has no effect in the TASKS setting."""
    from pgbaton.django._checks import check

    return check()


def upgrade(using: str, plan: Any = None, verbosity: int = 1, **options: Any) -> None:
    """Before `migrate`, so that the application's migrations can use new functions and queues."""
    from pgbaton.django._migrating import install_for_tests, upgrade_installed
    from pgbaton.django._queues import create_queues_on_use

    install_for_tests(using)
    upgrade_installed(using, plan, verbosity, options.get("stdout") or sys.stdout)
    create_queues_on_use(using)


def set_up_queues(using: str, plan: Any = None, verbosity: int = 1, **_: Any) -> None:
    """After `migrate`: creates the queues named in the TASKS setting, and applies their edits."""
    from pgbaton.django._queue_options import apply_edits
    from pgbaton.django._queues import create_missing_queues

    queues = create_missing_queues(using)
    if queues and plan is not None:  # `flush` sends the signal too, after each TransactionTestCase
        apply_edits(using, queues, verbosity)
