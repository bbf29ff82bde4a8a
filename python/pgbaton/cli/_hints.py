"""Rewrites the server's hints to name commands instead of SQL functions."""

from __future__ import annotations

import re
import shlex

import psycopg

from pgbaton.errors import NO_RIGHTS

COMMANDS = {
    "blocked_keys": "blocked",
    "cancel_jobs": "job cancel",
    "change_priority": "job priority",
    "create_fifo_queue": "queue create --policy fifo",
    "create_queue": "queue create",
    "create_schedule": "schedule create",
    "delete_jobs": "job delete --for-good",
    "drop_schedule": "schedule delete",
    "enqueue_job": "enqueue",
    "enqueue_jobs": "enqueue --jobs",
    "get_job": "job show",
    "get_tenant_mode": "queue tenants",
    "job_dependencies": "job show",
    "list_dead_jobs": "dlq list",
    "list_queues": "queue list",
    "list_schedules": "schedule list",
    "list_tenants": "queue tenants",
    "mark_worker_unresponsive": "worker release",
    "pause_queue": "queue pause",
    "purge_dead_jobs": "dlq purge",
    "reschedule_job": "job reschedule",
    "resume_key": "queue resume",
    "resume_queue": "queue resume",
    "resume_tenant": "queue tenants --resume",
    "retry_job": "job retry",
    "run_maintenance": "maintain",
    "set_fifo_mode": "queue update --fifo",
    "set_queue_limits": "queue limit",
    "set_tenant_limits": "queue tenants",
    "set_tenant_mode": "queue tenants --on",
    "skip_job": "job skip",
    "stop_waiting": "job stop-waiting",
    "update_queue": "queue update",
    "why_not_running": "job why",
}
"""The command for each function that hints, health() and why_not_running() name; some have none."""
OF_A_KEY = {"resume_key"}
"""Functions whose second argument is a key. Most others take a job id, which implies the queue."""
OPTIONS = {
    "on_duplicate => 'skip'": "--skip-duplicates",
    "on_duplicate => 'replace'": "--replace-duplicates",
    "force => true": "--force",
}
# An argument as format() writes it. Lengths are bounded, because a job's error may be a megabyte of
# arbitrary text.
ARGUMENT = r" ?(?:E?'(?:[^']|''){0,2100}'|[\w…%$]{1,63})"
CALL = re.compile(rf"\b(?:pgbaton\.)?(\w{{1,63}})\(((?:{ARGUMENT}(?:,{ARGUMENT}){{0,4}})?)\)")
ONE_ID = re.compile(r"\(job_ids => array\[(\d{1,19})\]\)")
TWICE = re.compile(r"(`pgbaton [a-z ]{1,40}`) and \1 show\b")
"""Two functions that have one command."""
NO_DATABASE = "Neither --dsn nor PGBATON_DSN is given: name the database with one of them."


READ_ONLY = (
    "This server is read-only: it is a standby, or default_transaction_read_only is on. Connect to"
    " the primary."
)


def hint_of(error: psycopg.Error) -> str | None:
    """The server's hint, with commands instead of functions."""
    hint = error.diag.message_hint
    if hint is None and error.sqlstate in WITHOUT_HINTS:
        return WITHOUT_HINTS[error.sqlstate]
    return None if hint is None else in_commands(hint)


WITHOUT_HINTS = {"42501": NO_RIGHTS, "25006": READ_ONLY}
"""Hints for PostgreSQL's own errors, by SQLSTATE."""


def in_commands(hint: str) -> str:
    for argument, option in OPTIONS.items():
        hint = hint.replace(argument, option)
    return TWICE.sub(r"\1 shows", CALL.sub(_command, ONE_ID.sub(r"(\1)", hint)))


def _command(call: re.Match[str]) -> str:
    function = call[1]
    command = COMMANDS.get(function)
    if command is None:
        return call[0]
    given = [_operand(part) for part in re.findall(ARGUMENT, call[2]) if part.strip() != "…"]
    if function in OF_A_KEY and len(given) == 2:
        given.insert(1, "--key")
    elif function == "set_fifo_mode":
        del given[1:]
    elif command.startswith(("queue tenants", "worker")):  # all arguments are names
        if any(word.lstrip("'").startswith("-") for word in given):
            given.insert(0, "--")
    elif len(given) == 2:
        del given[0]
    if function in ("set_queue_limits", "set_tenant_limits") and "…" in call[2]:
        # Without options, `queue limit` removes all limits.
        given.insert(0 if given[:1] == ["--"] else len(given), "OPTIONS")
    return f"`{' '.join(['pgbaton', command, *given])}`"


def _operand(argument: str) -> str:
    """Converts an SQL literal to a shell word."""
    word = argument.strip()
    if not word.endswith("'"):
        return word
    text = word[word.index("'") + 1 : -1].replace("''", "'")
    return shlex.quote(text.replace("\\\\", "\\") if word[0] == "E" else text)
