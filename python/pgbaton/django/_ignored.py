"""Finds what the TASKS setting asks for in vain. It only reports, and changes nothing."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import asdict
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import psycopg
from django import db
from django.apps import apps
from django.conf import ENVIRONMENT_VARIABLE, settings
from django.core import checks
from psycopg.rows import tuple_row

from pgbaton._client.sync.caller import OwnConnection
from pgbaton._connection.policy import Dsn, monitoring
from pgbaton._serde.arguments import DEFAULT, boolean, checked_iterable, integer, interval, text
from pgbaton._util.text import sentence, shell_word
from pgbaton.client import Client, Pool
from pgbaton.django._connections import ThreadsConnection, may_call, migrate_command, problem_of
from pgbaton.django._lazy_queues import MODES
from pgbaton.django._queues import BACKEND, is_ours
from pgbaton.models import OnExhausted, QueuePolicy

DIFFERS, NO_EFFECT = "pgbaton.I001", "pgbaton.I002"
LEVEL = checks.DEBUG - 1
"""Django prints every level, but no --fail-level reaches this one."""

DURATIONS = (
    *("retry_delay", "retry_delay_max", "lease"),
    *("retention", "dead_letter_retention", "longest_wait"),
)
OPTIONS = (
    *DURATIONS,
    *("policy", "on_exhausted", "max_attempts", "retry_backoff", "backoff_schedule"),
    *("max_lanes", "description", "max_lost_leases"),
    *MODES,
)
INSTEAD_OF_NONE = {
    "max_attempts": "1_000_000_000",
    "backoff_schedule": "a list of the waits that you want",
    "dead_letter_retention": '"100 years"',
    "description": '""',
}
"""The options for which None is a value. update_queue cannot set it."""

_CHECKED: dict[str, list[checks.CheckMessage]] = {}
"""What the last check of a database found. `migrate` begins with one, unless it skips checks."""


def check(databases: Iterable[str] | None) -> list[checks.CheckMessage]:
    found = []
    for using in databases or ():
        _CHECKED[using] = ignored(using, ThreadsConnection(using))
        found += _CHECKED[using]
    return found


def report_after_migrate(using: str) -> None:
    said = _CHECKED.pop(using, [])
    for line in _lines(one for one in ignored(using, ThreadsConnection(using)) if one not in said):
        print(line, file=sys.stderr)


def lines_for_worker(using: str, dsn: Dsn, creates: Iterable[str]) -> list[str]:
    """Connects only once and briefly: the worker has its own ways with a database that is down."""
    with monitoring(), closing(OwnConnection(dsn)) as own:
        return _lines(ignored(using, own, creates))


def _lines(messages: Iterable[checks.CheckMessage]) -> list[str]:
    return [f"({one.id}) {one.msg} {one.hint}" for one in messages if not one.is_silenced()]


def ignored(using: str, pool: Pool, creates: Iterable[str] = ()) -> list[checks.CheckMessage]:
    """`creates`: the queues that a worker is about to create with default options, if missing."""
    found: list[checks.CheckMessage] = []
    wanted: dict[str, Mapping[str, Any]] = {}
    for alias, params in getattr(settings, "TASKS", {}).items():
        database = params.get("OPTIONS", {}).get("database", db.DEFAULT_DB_ALIAS)
        if database == using and is_ours(params.get("BACKEND", "")):
            found += _of_backend(alias, params)
            found += _collect_queues(alias, params, wanted)
    if wanted and not problem_of(using):
        with suppress(psycopg.Error, db.Error):  # whatever needs the database will say so
            if may_call(pool, "list_queues"):
                found += _of_queues(using, pool, wanted, creates)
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


def _of_queues(
    using: str, pool: Pool, wanted: Mapping[str, Mapping[str, Any]], creates: Iterable[str]
) -> Iterator[checks.CheckMessage]:
    client = Client(pool=pool)
    stored = {queue.queue: SimpleNamespace(**asdict(queue)) for queue in client.list_queues()}
    for name, options in wanted.items():
        if name in stored:
            _add_modes(client, stored[name], options)
            yield from _differences(using, pool, stored[name], options)
        elif name in creates:
            what = "is missing, and create_queues ignores its options in TASKS"
            hint = f"Run {migrate_command(using)} for the command that applies them."
            yield _differs(name, what, hint)


def _add_modes(client: Client, stored: SimpleNamespace, options: Mapping[str, Any]) -> None:
    """A mode is None while the queue refuses keys or tenants."""
    if stored.policy is QueuePolicy.STANDARD:
        stored.fifo_mode = False if stored.keys_are_labels else None
    else:
        stored.fifo_mode = stored.policy is QueuePolicy.FIFO
    if "tenant_mode" in options:
        has_tenants = client.get_tenant_mode(stored.queue).has_tenants
        stored.tenant_mode = has_tenants or (False if stored.tenants_are_labels else None)


def _differs(queue: str, what: str, hint: str) -> checks.CheckMessage:
    return checks.CheckMessage(LEVEL, f"Queue {queue!r} {what}.", hint, id=DIFFERS)


def _differences(
    using: str, pool: Pool, stored: SimpleNamespace, options: Mapping[str, Any]
) -> Iterator[checks.CheckMessage]:
    """Options that the settings leave out belong to the operators."""
    name, changes = stored.queue, {}
    for option, given in options.items():
        is_unset = given is DEFAULT or (given is None and option not in INSTEAD_OF_NONE)
        if option not in OPTIONS or is_unset or not hasattr(stored, option):
            continue
        try:
            value = _as_stored(pool, option, given)
        except (TypeError, ValueError) as error:
            yield _differs(name, f"has an invalid {option} in TASKS", f"{error}.")
            continue
        if value == getattr(stored, option):
            continue
        if value is None:
            hint = f"An existing queue cannot be set to None: use {INSTEAD_OF_NONE[option]}."
            yield _differs(name, _contrast(stored, {option: None}), hint)
        else:
            is_text = option in DURATIONS and isinstance(given, str)
            changes[option] = given if is_text else value
    if (policy := changes.pop("policy", None)) is not None:
        yield _of_policy(using, stored, policy)  # apart, so that a refusal stops nothing else
    for mode in MODES:
        if (enabled := changes.pop(mode, None)) is not None:
            command = _command(using, f"set_{mode}", name, {"enabled": enabled})
            hint = f"To apply the settings, run: {command}"
            yield _differs(name, _contrast(stored, {mode: enabled}), hint)
    if changes:
        command = _command(using, "update_queue", name, changes)
        yield _differs(name, _contrast(stored, changes), f"To apply the settings, run: {command}")


def _of_policy(using: str, stored: SimpleNamespace, policy: QueuePolicy) -> checks.CheckMessage:
    name, is_fifo = stored.queue, policy is QueuePolicy.FIFO
    if {policy, stored.policy} == {QueuePolicy.STANDARD, QueuePolicy.FIFO}:
        command = _command(using, "set_fifo_mode", name, {"enabled": is_fifo})
        when = "" if is_fifo else " once no job waits behind its key"
    else:
        command = _command(using, "update_queue", name, {"policy": policy})
        when = " once the queue has no live jobs"
    hint = f"To apply the settings{when}, run: {command}"
    return _differs(name, _contrast(stored, {"policy": policy}), hint)


def _as_stored(pool: Pool, option: str, given: Any) -> Any:
    """The value as `list_queues` would return it. Raises TypeError or ValueError."""
    if given is None:
        return None
    if option in DURATIONS:
        return _duration(pool, given)
    match option:
        case "policy":
            return QueuePolicy(given)
        case "on_exhausted":
            return OnExhausted(given)
        case "backoff_schedule":
            return [_duration(pool, wait) for wait in checked_iterable(given)]
        case "retry_backoff" | "fifo_mode" | "tenant_mode":
            return boolean(given) == "True"
        case "description":
            return text(given)
        case _:
            return int(str(integer(given)))


def _duration(pool: Pool, given: Any) -> timedelta | None:
    """The server reads it, since only it knows all spellings."""
    spelled = interval(given)
    with pool.connection() as connection:
        try:
            with connection.transaction(), psycopg.Cursor(connection, row_factory=tuple_row) as own:
                own.execute("select %s::interval", [spelled], binary=True, prepare=False)
                duration: timedelta | None = own.fetchall()[0][0]
        except psycopg.DataError as error:
            raise ValueError(sentence(error)) from error
    return duration


def _contrast(stored: SimpleNamespace, changes: Mapping[str, Any]) -> str:
    there = {option: getattr(stored, option) for option in changes}
    return f"has {_keywords(there)} in the database, but {_keywords(changes)} in TASKS"


def _command(using: str, call: str, queue: str, arguments: Mapping[str, Any]) -> str:
    """A shell command that makes the call with the project's own settings and login."""
    database = "" if using == db.DEFAULT_DB_ALIAS else _source(using)
    code = f"client({database}).{call}({_source(queue)}, {_keywords(arguments)})"
    code = f"from pgbaton.django import client; {code}"
    if "timedelta(" in code:
        code = f"from datetime import timedelta; {code}"
    module = os.environ.get(ENVIRONMENT_VARIABLE)  # --settings sets it too
    flags = f" --settings {shell_word(module)}" if module else ""
    return f"python manage.py shell{flags} -c {shell_word(code)}"


def _keywords(arguments: Mapping[str, Any]) -> str:
    return ", ".join(f"{name}={_source(value)}" for name, value in arguments.items())


def _source(value: object) -> str:
    """Python source, with double quotes so that a shell's single ones can enclose it."""
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False)
    if isinstance(value, list):
        return f"[{', '.join(map(_source, value))}]"
    return repr(value).removeprefix("datetime.")
