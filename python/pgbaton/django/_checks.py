"""The system check that finds entries of the TASKS setting without an effect."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from django.apps import apps
from django.conf import settings
from django.core import checks
from django.db import DEFAULT_DB_ALIAS

from pgbaton.django._lazy_queues import OPTIONS
from pgbaton.django._queues import BACKEND, is_ours

NO_EFFECT = "pgbaton.I002"
LEVEL = checks.DEBUG - 1
"""Django prints every level, but no --fail-level reaches this one."""


def check() -> list[checks.CheckMessage]:
    found: list[checks.CheckMessage] = []
    wanted: dict[str, dict[str, Mapping[str, Any]]] = {}
    for alias, params in getattr(settings, "TASKS", {}).items():
        if is_ours(params.get("BACKEND", "")):
            database = params.get("OPTIONS", {}).get("database", DEFAULT_DB_ALIAS)
            found += _of_backend(alias, params)
            found += _collect_queues(alias, params, wanted.setdefault(database, {}))
    return found


def _no_effect(alias: str, what: str, hint: str) -> checks.CheckMessage:
    return checks.CheckMessage(LEVEL, f"TASKS[{alias!r}]: {what}.", hint, id=NO_EFFECT)


def _of_backend(alias: str, params: Mapping[str, Any]) -> Iterator[checks.CheckMessage]:
    options = params.get("OPTIONS", {})
    if params["BACKEND"] == BACKEND:  # a subclass may read more
        for key in params.keys() - {"BACKEND", "QUEUES", "OPTIONS"}:
            hint = "Only BACKEND, QUEUES and OPTIONS are read."
            yield _no_effect(alias, f"{key!r} is ignored", hint)
    if "page" in options and not apps.is_installed("django.contrib.admin"):
        yield _no_effect(alias, "'page' is ignored", "Only django.contrib.admin shows that link.")
    if allowed := params.get("QUEUES", ["default"]):
        capacities = _mapping(options.get("worker_options")).get("queue_capacity")
        for option, names in (("queues", options.get("queues")), ("queue_capacity", capacities)):
            for name in _mapping(names).keys() - set(allowed):
                what = f"{option!r} has {name!r}, which no task of this backend can use"
                yield _no_effect(alias, what, "Add it to QUEUES, or correct the name.")


def _mapping(value: object) -> Mapping[Any, Any]:
    return value if isinstance(value, Mapping) else {}


def _collect_queues(
    alias: str, params: Mapping[str, Any], wanted: dict[str, Mapping[str, Any]]
) -> Iterator[checks.CheckMessage]:
    """Adds the backend's queue options to `wanted`, and yields what is wrong with their form."""
    queues = params.get("OPTIONS", {}).get("queues", {})
    if not isinstance(queues, Mapping):
        yield _no_effect(alias, "'queues' is ignored", "Pass a dict of options by queue name.")
    for name, options in _mapping(queues).items():
        if not isinstance(options, Mapping):
            yield _no_effect(alias, f"the options of queue {name!r} are ignored", "Pass a dict.")
        elif options:
            for key in options.keys() - set(OPTIONS):
                hint = f"The options are {', '.join(sorted(OPTIONS))}."
                yield _no_effect(alias, f"queue {name!r} has the unknown option {key!r}", hint)
            if wanted.get(name, options) != options:
                what = f"its options of queue {name!r} replace those of an earlier backend"
                yield _no_effect(alias, what, "Describe each queue in one backend.")
            wanted[name] = options
