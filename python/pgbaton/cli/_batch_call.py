"""A call of enqueue_jobs that the server runs while the command does something else."""

from __future__ import annotations

import select
import selectors
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import IO, Any, cast

import psycopg
from psycopg import pq
from psycopg.adapt import Transformer
from psycopg.errors import error_from_result

from pgbaton._serde.arguments import required_text
from pgbaton.errors import typed

type Outcomes = Sequence[tuple[int, int | None, str]]
"""The ordinal, job id and outcome of each job."""

_STATEMENT = b"select ordinal, job_id, outcome from pgbaton.enqueue_jobs(queue => $1, jobs => $2)"
_CANCEL_SECONDS = 5


class BatchCall:
    """Separates sending from receiving, which a cursor does in one step.

    A thread would not do: it would wait for the interpreter's lock whenever the other one parses.
    """

    def __init__(self, connection: psycopg.Connection[Any]) -> None:
        self._connection = connection
        self._result: pq.abc.PGresult | None = None
        self._is_running = False

    @contextmanager
    def running(self, queue: str, jobs: bytes) -> Iterator[None]:
        """Runs the call during the block. Its error comes before an error of the block."""
        pgconn = self._connection.pgconn
        try:
            arguments = [required_text(queue).encode(), jobs]
            pgconn.send_query_params(_STATEMENT, arguments, result_format=pq.Format.BINARY)
            del arguments, jobs  # libpq has a copy
            self._is_running = True
            while pgconn.flush():
                self._wait(selectors.EVENT_READ | selectors.EVENT_WRITE)
            try:
                yield
            except Exception:
                self.finish()
                raise
            self.finish()
        finally:
            if pgconn.transaction_status == pq.TransactionStatus.ACTIVE:  # after Ctrl-C
                with suppress(psycopg.Error):
                    self._connection.cancel_safe(timeout=_CANCEL_SECONDS)
                self._connection.close()

    def finish(self) -> None:
        """Waits for the response, unless it was read already, and raises its error."""
        if not self._is_running:
            return
        self._is_running = False
        for result in list(self._results()):
            if result.status != pq.ExecStatus.TUPLES_OK:
                raise typed(error_from_result(result))
            self._result = result

    def _results(self) -> Iterator[pq.abc.PGresult]:
        pgconn = self._connection.pgconn
        while True:
            # After a fatal error the connection may be gone, and libpq reports that as a result.
            with suppress(psycopg.OperationalError):
                while pgconn.is_busy():
                    self._wait(selectors.EVENT_READ)
            if (result := pgconn.get_result()) is None:
                return
            yield result

    def _wait(self, events: int) -> None:
        """Waits in Python, since libpq would not return on Ctrl-C."""
        with selectors.DefaultSelector() as selector:
            selector.register(self._connection.fileno(), events)
            selector.select()
        self._connection.pgconn.consume_input()

    def wait_for_input(self, file: IO[bytes]) -> None:
        """Finishes the call if it ends first, so that a slow pipe does not delay its error."""
        if not self._is_running:
            return
        try:
            ready, _, _ = select.select([file.fileno(), self._connection.fileno()], [], [])
            is_ready = file.fileno() in ready
        except OSError, ValueError:  # it is in memory, or this is Windows
            is_ready = file.seekable()
        if not is_ready:
            self.finish()

    def outcomes(self) -> Outcomes:
        """Those of a call that has succeeded."""
        assert self._result is not None
        rows = Transformer(self._connection)
        rows.set_pgresult(self._result)
        return cast(Outcomes, rows.load_rows(0, self._result.ntuples, tuple))
