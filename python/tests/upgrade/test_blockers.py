"""A lock timeout that PostgreSQL raises during an upgrade names the session in the way."""

import threading
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest

from pgbaton import install
from pgbaton._connection import blockers


def test_the_error_names_the_session_that_was_waited_for(dsn, monkeypatch):
    sightings, look = threading.Semaphore(0), blockers._blockers_of

    def noted(*args):
        if found := look(*args):
            sightings.release()
        return found

    def time_out(upgrading):
        """Waits until the test ends the wait, instead of a timer."""
        upgrading.execute("select pg_advisory_lock(1)")
        raise psycopg.errors.LockNotAvailable

    monkeypatch.setattr(blockers, "POLL", 0.01)
    monkeypatch.setattr(blockers, "_blockers_of", noted)
    monkeypatch.setattr(install, "_build_indexes", time_out)
    with ThreadPoolExecutor(1) as pool, psycopg.connect(dsn, application_name="report") as other:
        other.execute("select pg_advisory_xact_lock(1)")
        upgrade = pool.submit(install.upgrade, dsn)
        assert all(sightings.acquire(timeout=60) for _ in range(2))
        other.rollback()
        named = rf"waited for session {other.info.backend_pid} \(user \w+, application report"
        with pytest.raises(psycopg.errors.LockNotAvailable, match=named):
            upgrade.result()
