"""Decides whether a test caught a planted fault, or only met SQL that the fault had broken."""

import re
from contextlib import contextmanager
from unittest.mock import patch

import psycopg

# What tests provoke on purpose: pgbaton's own refusals, and lock timeouts.
REFUSAL = re.compile(r"PB(?!000)\d{3}|55P03")
FAILED_STEP = re.compile(r"pgbaton: maintenance task .* failed: (\w{5})")


class NoCatchError(Exception):
    """The test passed, or failed for another reason than the fault's."""


@contextmanager
def sql_errors():
    """Collects a message for each SQLSTATE that a statement meets, on any connection.

    This includes the errors that a test compares, and those that pgbaton only warns of or logs.
    """
    errors, watched, execute = {}, set(), psycopg.Cursor.execute

    def on_notice(notice):
        if step := FAILED_STEP.match(notice.message_primary):
            errors[step[1]] = step[0]
        elif not notice.sqlstate.startswith("01") and notice.severity_nonlocalized == "WARNING":
            errors[notice.sqlstate] = notice.message_primary

    def recorded(cursor, *args, **kwargs):
        if cursor.connection not in watched:
            watched.add(cursor.connection)
            cursor.connection.add_notice_handler(on_notice)
            execute(cursor, "set client_min_messages = log")
        try:
            return execute(cursor, *args, **kwargs)
        except psycopg.Error as error:
            errors[str(error.sqlstate)] = str(error)
            raise

    try:
        with patch.object(psycopg.Cursor, "execute", recorded):
            yield errors
    finally:
        for conn in watched:
            conn.remove_notice_handler(on_notice)
        errors.pop("25P01", None)  # a rollback outside a transaction


def is_symptom(error, sqlstate, match):
    if isinstance(error, BaseExceptionGroup):  # of Hypothesis, if its replay ends differently
        return all(is_symptom(each, sqlstate, match) for each in error.exceptions)
    if isinstance(error, psycopg.Error):
        return sqlstate is not None and error.sqlstate == sqlstate
    return isinstance(error, AssertionError) and bool(re.search(match, str(error)))


@contextmanager
def caught(sqlstate=None, match=""):
    """The block must fail by an assertion or with this SQLSTATE, and meet no other SQL error."""
    failure = None
    with sql_errors() as errors:
        try:
            yield
        except Exception as error:
            failure = error
    for code, message in errors.items():
        if code != sqlstate and not REFUSAL.fullmatch(code):
            raise NoCatchError(f"the SQL failed with {code}: {message}") from failure
    if failure is None:
        raise NoCatchError("the test passed")
    if not is_symptom(failure, sqlstate, match):
        raise NoCatchError(f"the test failed with {failure!r}") from failure
    print(f"caught by {failure!r}")
