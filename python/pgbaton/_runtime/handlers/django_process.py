"""Prepares a handler's process for Django, if its worker uses Django."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class DjangoSetup:
    """What a process needs to know of its worker's Django."""

    database_names: dict[str, Any]
    """By alias. A test runner changes them after the settings are loaded."""

    @classmethod
    def capture(cls) -> DjangoSetup | None:
        """None unless this process has called `django.setup()`."""
        if not _is_set_up():
            return None
        from django.conf import settings

        return cls({alias: one.get("NAME", "") for alias, one in settings.DATABASES.items()})

    def apply(self) -> None:
        """Call it before a handler's module is imported, since an app may import that module too.

        If the settings cannot be loaded yet, it leaves the setup to the module, which may call
        `settings.configure` or install an importer for them.
        """
        import django
        from django.conf import settings

        try:
            databases = settings.DATABASES
        except Exception:
            return
        for alias in databases.keys() & self.database_names.keys():
            if name := self.database_names[alias]:
                databases[alias]["NAME"] = name
        if not _is_set_up():
            django.setup()


@contextmanager
def fresh_connections() -> Iterator[None]:
    """Closes the connections that Django would close before and after a request, and those that
    are in a transaction.

    Raises:
        Fail: the block returned with an open transaction.
    """
    if not _is_set_up():
        yield
        return
    from django.db import close_old_connections

    from pgbaton._runtime.handlers import django_transactions as transactions

    for wrapper in transactions.open_transactions():  # left by a failure hook
        transactions.discard(wrapper)
    close_old_connections()
    try:
        with transactions.no_transaction_left():
            yield
    finally:
        close_old_connections()


def _is_set_up() -> bool:
    """It does not import Django."""
    apps = getattr(sys.modules.get("django.apps"), "apps", None)
    return apps is not None and bool(apps.ready)
