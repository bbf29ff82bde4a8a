"""The command for an action that the server suggests: an SQL function and its named arguments."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from pgbaton._util.text import suggested

COMMANDS: dict[str, tuple[str, ...]] = {
    "blocked_jobs": ("blocked --jobs", "queue"),
    "blocked_keys": ("blocked", "queue"),
    "cancel_jobs": ("job cancel", "job_ids"),
    "change_priority": ("job priority", "job_id"),
    "create_fifo_queue": ("queue create --policy fifo", "queue"),
    "create_queue": ("queue create", "queue"),
    "create_schedule": ("schedule create",),
    "delete_jobs": ("job delete --for-good", "job_ids"),
    "enqueue_job": ("enqueue", "queue"),
    "enqueue_jobs": ("enqueue --jobs",),
    "failure_causes": ("dlq causes", "queue"),
    "get_job": ("job show", "job_id"),
    "get_key": ("key show", "queue", "singleton_key"),
    "job_dependencies": ("job show", "job_id"),
    "job_type_stats": ("job types", "queue"),
    "list_queues": ("queue list",),
    "list_schedules": ("schedule list",),
    "list_workers": ("worker list",),
    "mark_worker_unresponsive": ("worker release", "worker_id"),
    "pause_queue": ("queue pause", "queue"),
    "reschedule_job": ("job reschedule", "job_id"),
    "resume_key": ("queue resume", "queue"),
    "resume_queue": ("queue resume", "queue"),
    "resume_tenant": ("queue tenants --resume", "queue", "tenant"),
    "retry_job": ("job retry", "job_id"),
    "retry_with_payload": ("job retry", "job_id"),
    "run_maintenance": ("maintain",),
    "set_fifo_mode": ("queue update --fifo", "queue"),
    "set_queue_limits": ("queue limit", "queue"),
    "set_tenant_limits": ("queue tenants", "queue", "tenant"),
    "set_tenant_mode": ("queue tenants --on", "queue"),
    "skip_job": ("job skip", "job_id"),
    "stop_waiting": ("job stop-waiting", "job_id"),
    "update_queue": ("queue update", "queue"),
    "why_not_running": ("job why", "job_id"),
}
"""By function: its command, and the arguments that are its operands. The others are options."""
OPTIONS = {
    "job_type": "--type",
    "payload": "--new-payload",
    "priority": "--to",
    "singleton_key": "--key",
    "states": "--state",
    "tags": "--tag",
    "worker_id": "--worker",
}
"""The options that are not named after their argument."""
PLACEHOLDERS = {
    "key_limit": "LIMIT",
    "key_rate_count": "COUNT",
    "longest_wait": "WAIT",
    "max_running": "COUNT",
    "rate_count": "COUNT",
    "rate_interval": "INTERVAL",
}
"""What stands for a value that the user must choose, unless that is its argument's name."""


def command_of(action: str | None, arguments: Mapping[str, Any] | str | None) -> str | None:
    """A command in backticks that works when pasted, once its words in capitals are filled in.

    `arguments` may be JSON text. An action without a command is given as an SQL call, and None
    means that there is no action.
    """
    if action is None:
        return None
    given = dict(json.loads(arguments) if isinstance(arguments, str) else arguments or {})
    if action == "find_jobs":
        return suggested("job list", options=_options(given["filter"]))
    if action == "act_on_jobs":
        return suggested(f"job {given['action']}", options=_options(given["filter"]))
    if action not in COMMANDS:
        schema = "" if action.startswith("pg_") else "pgbaton."
        numbers = (str(one) if isinstance(one, int) else "…" for one in given.values())
        return f"`select {schema}{action}({', '.join(numbers)})`"
    command, *names = COMMANDS[action]
    operands = [word for name in names if name in given for word in _words(name, given.pop(name))]
    if command.startswith("job "):  # an id implies its queue
        given.pop("queue", None)
    given.pop("enabled", None)  # its option is part of the command
    return suggested(command, *operands, options=_options(given))


def _options(arguments: Mapping[str, Any]) -> list[str]:
    words = []
    for name, value in arguments.items():
        option = OPTIONS.get(name, f"--{name.replace('_', '-')}")
        if value is True:
            words.append(option)
        elif (name, value) == ("job_type", ""):
            words.append("--untyped")
        else:
            words += [word for one in _words(name, value) for word in (option, one)]
    return words


def _words(name: str, value: Any) -> list[str]:
    if value is None:
        return [PLACEHOLDERS.get(name, name.upper())]
    return [str(one) for one in value] if isinstance(value, list) else [str(value)]
