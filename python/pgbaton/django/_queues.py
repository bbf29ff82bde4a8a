"""The queues named in the TASKS setting."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections, router
from django.utils.module_loading import import_string

from pgbaton import install
from pgbaton.django._connections import client, problem_of
from pgbaton.django._lazy_queues import MIGRATING, Queues, create_missing

BACKEND = "pgbaton.django.tasks.PgbatonBackend"


def create_queues_on_use(using: str) -> None:
    """Until `create_missing_queues`, clients create a missing queue when they use it."""
    if router.allow_migrate(using, "pgbaton"):
        MIGRATING[using] = queues_of(using)


def create_missing_queues(using: str) -> Queues:
    """Returns all queues of the settings, or none if `migrate` is not responsible for them."""
    MIGRATING.pop(using, None)
    wanted = queues_of(using)
    if not wanted or problem_of(using) or not router.allow_migrate(using, "pgbaton"):
        return {}
    wrapper = connections[using]
    wrapper.ensure_connection()
    if install.installed(wrapper.connection) is None:  # migrated backwards, or faked
        return {}
    create_missing(client(using), wanted)
    return wanted


def queues_of(using: str) -> dict[str, Mapping[str, Any]]:
    """The backend's queues by name, with their settings from OPTIONS."""
    found: dict[str, Mapping[str, Any]] = {}
    for params in our_backends():
        options = params.get("OPTIONS", {})
        if options.get("database", DEFAULT_DB_ALIAS) == using:
            described = options.get("queues", {})
            names = params.get("QUEUES", ["default"])
            for name in [*names, *described]:  # naming a queue keeps another backend's options
                found[name] = described.get(name) or found.get(name, {})
    return found


def our_backends() -> list[dict[str, Any]]:
    """The entries of the TASKS setting that use pgbaton's backend."""
    tasks: Mapping[str, dict[str, Any]] = getattr(settings, "TASKS", {})
    return [params for params in tasks.values() if is_ours(params["BACKEND"])]


def is_ours(backend: str) -> bool:
    if backend == BACKEND:
        return True
    try:
        kind = import_string(backend)
    except ImportError:  # Django reports it when the backend is used
        return False
    return any(f"{base.__module__}.{base.__qualname__}" == BACKEND for base in kind.__mro__)
