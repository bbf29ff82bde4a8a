"""An upgrade that is committed is a success, whatever happens afterwards."""

import frozen
import psycopg
import pytest

from pgbaton import _assemble, install

OLDER = "comment on schema pgbaton is 'pgbaton 0.1.0 build 0'"
FAILURES = {
    "an error": "select 1 / 0;",
    "a lost connection": "select pg_terminate_backend(pg_backend_pid());",
}


@pytest.mark.parametrize("failure", FAILURES)
def test_a_failed_cleanup_is_a_warning(conn, dsn, failure, monkeypatch, caplog):
    conn.execute(OLDER)
    monkeypatch.setattr(_assemble, "cleanup_statements", lambda root: FAILURES[failure])
    assert install.upgrade(dsn) == "upgraded"
    assert "left for the next upgrade" in caplog.text
    assert install.installed(conn).is_current


def test_psql_succeeds_after_a_failed_cleanup(conn, dsn, monkeypatch, tmp_path):
    conn.execute(OLDER)
    monkeypatch.setattr(_assemble, "cleanup_statements", lambda root: FAILURES["an error"])
    _assemble.write(frozen.CHECKOUT, tmp_path)
    frozen.run_script(dsn, tmp_path / "upgrade.sql")
    assert install.installed(conn).is_current


@pytest.mark.parametrize("is_committed", [False, True])
def test_a_lost_reply_to_the_commit(conn, dsn, is_committed):
    class Cut(psycopg.Connection):
        def _exec_command(self, command, *args, **kwargs):
            if command == b"COMMIT":
                if is_committed:
                    yield from super()._exec_command(command)
                self.pgconn.finish()
                raise psycopg.OperationalError("the connection is lost")
            return (yield from super()._exec_command(command, *args, **kwargs))

    conn.execute(OLDER)
    with Cut.connect(dsn, autocommit=True) as cut:
        if is_committed:
            assert install.upgrade(cut) == "upgraded"
        else:
            with pytest.raises(psycopg.OperationalError):
                install.upgrade(cut)
    assert install.installed(conn).is_current == is_committed
