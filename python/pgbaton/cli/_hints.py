"""Rewrites the server's hints to name commands instead of SQL functions."""

from __future__ import annotations

import re

import psycopg

from pgbaton._client.switches import SWITCHES
from pgbaton._connection.policy import SLOW_SERVER
from pgbaton._util.text import suggested
from pgbaton.cli import _actions
from pgbaton.errors import NO_RIGHTS

NAMED = (
    "blocked_jobs", "cancel_jobs", "create_fifo_queue", "create_queue", "create_schedule",
    "delete_jobs", "enqueue_job", "enqueue_jobs", "get_job", "get_key", "job_dependencies",
    "list_queues", "list_schedules", "mark_worker_unresponsive", "pause_queue", "reschedule_job",
    "retry_job", "set_fifo_mode", "set_queue_limits", "set_tenant_mode", "skip_job", "stop_waiting",
    "update_queue", "why_not_running",
)  # fmt: skip
"""The functions with a command that the hints of errors name. Calls of others stay as they are."""
COMMANDS = {function: _actions.COMMANDS[function][0] for function in NAMED}
NEED_OPTIONS = {"set_queue_limits", "update_queue"}
"""Without options their commands change nothing."""
OPTIONS = {
    "on_duplicate => 'skip'": "--skip-duplicates",
    "on_duplicate => 'replace'": "--replace-duplicates",
    "force => true": "--force",
    "reset => '{all}'": "--reset all",
}
# An argument as format() writes it. Lengths are bounded, because a hint may quote long,
# arbitrary text.
LITERAL = r"E?'(?:[^']|''){0,6200}'"
ARGUMENT = rf" ?(?:{LITERAL}|[\w…%$]{{1,63}})"
CALL = re.compile(rf"\b(?:pgbaton\.)?(\w{{1,63}})\(((?:{ARGUMENT}(?:,{ARGUMENT}){{0,4}})?)\)")
ONE_ID = re.compile(r"\(job_ids => array\[(\d{1,19})\]\)")
ADVICE = re.compile(
    "|".join(
        [CALL.pattern, rf"\b(?:pgbaton\.)?(\w{{1,63}}){ONE_ID.pattern}", *map(re.escape, OPTIONS)]
    )
)
"""One pattern, so that nothing is replaced inside the arguments of a call."""
ESCAPE = re.compile(r"\\(?:u([0-9a-f]{4})|\\)")
NO_DATABASE = "Neither --dsn nor PGBATON_DSN is given: name the database with one of them."


READ_ONLY = (
    "This server is read-only: it is a standby, or default_transaction_read_only is on. Connect to"
    " the primary."
)


def hint_of(error: psycopg.Error) -> str | None:
    """The server's hint, with commands instead of functions."""
    if isinstance(error, psycopg.errors.ConnectionTimeout):
        return SLOW_SERVER
    hint = error.diag.message_hint
    if hint is None and error.sqlstate in WITHOUT_HINTS:
        return WITHOUT_HINTS[error.sqlstate]
    return None if hint is None else in_commands(hint)


WITHOUT_HINTS = {"42501": NO_RIGHTS, "25006": READ_ONLY}
"""Hints for PostgreSQL's own errors, by SQLSTATE."""


def in_commands(hint: str) -> str:
    return ADVICE.sub(_advice, hint)


def _advice(found: re.Match[str]) -> str:
    function = found[1] or found[3]
    if function not in COMMANDS:
        return OPTIONS.get(found[0]) or re.sub(LITERAL, _printable_literal, found[0])
    arguments = re.findall(ARGUMENT, found[2] or found[4] or "")
    return _command(function, [_value(one.strip()) for one in arguments if one.strip() != "…"])


def _command(function: str, given: list[str]) -> str:
    command = COMMANDS[function]
    options = ["OPTIONS"] if function in NEED_OPTIONS else []
    if function in SWITCHES:
        command = SWITCHES[function][given[1:2] != ["false"]]
        given = given[:1]
    elif command.startswith("job") and len(given) == 2:  # the id implies the queue
        given = given[1:]
    return suggested(command, *given, options=options)


def _value(argument: str) -> str:
    """The text of an SQL literal, as format() or _literal() wrote it."""
    if not argument.endswith("'"):
        return argument
    text = argument[argument.index("'") + 1 : -1].replace("''", "'")
    if argument[0] != "E":
        return text
    return ESCAPE.sub(lambda escape: chr(int(escape[1], 16)) if escape[1] else "\\", text)


def _printable_literal(literal: re.Match[str]) -> str:
    """For advice that stays SQL: an equal literal that `printable` does not change."""
    if literal[0].isprintable():
        return literal[0]
    text = _value(literal[0]).replace("\\", "\\\\").replace("'", "''")
    return "E'" + "".join(c if c.isprintable() else f"\\U{ord(c):08x}" for c in text) + "'"
