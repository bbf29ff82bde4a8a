"""Applies the queue options of the TASKS setting that were edited since the last `migrate`.

Other options stay as they are, so a deployment does not undo what an operator has changed.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from typing import Any

import psycopg
from django.core.management import CommandError
from django.core.serializers.json import DjangoJSONEncoder
from django.db import connections, transaction

from pgbaton._serde.arguments import DEFAULT
from pgbaton._util.text import printable, sentence
from pgbaton.client import Client
from pgbaton.django._connections import client
from pgbaton.django._lazy_queues import MODES, OPTIONS, Queues
from pgbaton.django.models import QueueOptions
from pgbaton.models import QueuePolicy

NULLABLE = ("max_attempts", "backoff_schedule", "dead_letter_retention", "description")
"""The options for which None is a value."""


def apply_edits(using: str, queues: Queues, verbosity: int) -> None:
    """Changes each queue wholly or not at all.

    Raises:
        CommandError: an edit is invalid or was refused; the next `migrate` tries it again.
    """
    records = QueueOptions._default_manager.using(using)
    has_table = QueueOptions._meta.db_table in connections[using].introspection.table_names()
    recorded = dict(records.values_list("queue", "options")) if has_table else {}
    for name, given in queues.items():
        options = {option: value for option, value in given.items() if _is_set(option, value)}
        try:
            record = json.loads(json.dumps(options, cls=DjangoJSONEncoder))
            if record == (earlier := recorded.get(name)):
                continue
            with transaction.atomic(using):
                if earlier is None:
                    _report_differences(using, name, options)
                    edits = {}
                else:
                    edits = {o: options[o] for o in options if earlier.get(o, DEFAULT) != record[o]}
                    _apply(client(using), name, edits)
                if has_table:
                    records.update_or_create(queue=name, defaults={"options": record})
        except (psycopg.Error, TypeError, ValueError) as error:
            raise CommandError(
                printable(f"the options of queue {name!r} in TASKS were not applied: {_why(error)}")
            ) from error
        if edits and verbosity:
            print(f"Applied {', '.join(edits)} to the queue {name!r}.")


def _is_set(option: str, value: Any) -> bool:
    is_unset = value is DEFAULT or (value is None and option not in NULLABLE)
    return option in OPTIONS and not is_unset


def _why(error: Exception) -> str:
    if isinstance(error, psycopg.Error):
        return f"{sentence(error)}. {error.diag.message_hint or ''}"
    return str(error)


def _apply(ours: Client, name: str, edits: Mapping[str, Any]) -> None:
    stored = ours.get_queue(name)
    if (policy := QueuePolicy(edits.get("policy", stored.policy))) is not stored.policy:
        if {policy, stored.policy} == {QueuePolicy.STANDARD, QueuePolicy.FIFO}:
            ours.set_fifo_mode(name, policy is QueuePolicy.FIFO)  # which allows live jobs
        else:
            ours.update_queue(name, policy)
    if "fifo_mode" in edits:
        ours.set_fifo_mode(name, edits["fifo_mode"])
    if "tenant_mode" in edits:
        ours.set_tenant_mode(name, edits["tenant_mode"])
    if settings := _plain_settings(edits):
        _update(ours, name, settings)


def _update(ours: Client, name: str, settings: Mapping[str, Any]) -> None:
    nones = {option for option, value in settings.items() if value is None}
    unlimited = nones & {"max_attempts"}
    ours.update_queue(name, **settings, reset=nones - unlimited, unlimited=unlimited)


def _plain_settings(options: Mapping[str, Any]) -> dict[str, Any]:
    return {option: v for option, v in options.items() if option not in ("policy", *MODES)}


def _report_differences(using: str, name: str, options: Mapping[str, Any]) -> None:
    """Without a record, an edit cannot be told from an operator's change, so neither wins."""
    ours = client(using)
    stored, wanted = ours.get_queue(name), dict(options)
    there = {option: getattr(stored, option) for option in options if option not in MODES}
    if settings := _plain_settings(options):
        with transaction.atomic(using):  # only the server knows all spellings of a value
            _update(ours, name, settings)
            updated = ours.get_queue(name)
            transaction.set_rollback(True, using)
        wanted |= {option: getattr(updated, option) for option in settings}
    if "fifo_mode" in options:
        is_refused = stored.policy is QueuePolicy.STANDARD and not stored.keys_are_labels
        there["fifo_mode"] = None if is_refused else stored.policy is QueuePolicy.FIFO
    if "tenant_mode" in options:
        there["tenant_mode"] = stored.has_tenants or (False if stored.tenants_are_labels else None)
    for option in options:
        if there[option] != wanted[option]:
            said = (
                f"Queue {name!r} keeps {option}={there[option]}, although TASKS has"
                f" {wanted[option]}, since that may be an operator's change. To apply it, change"
                " the queue with pgbaton queue, or in a migration."
            )
            print(printable(said), file=sys.stderr)
