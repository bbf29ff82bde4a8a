"""Claims go on with new tokens, however soon after the installation commits are lost."""

import os
import signal

import psycopg
from crashing import is_lost, is_up
from load import wait_until
from servers import installed_server
from standbys import DURABLE, PRIMARY, catch_up, crash, promote, standby_of

from pgbaton import Client
from pgbaton.embedded import temporary_server
from pgbaton.install import install


def next_token(server):
    with Client(server.dsn()) as client:
        client.create_queue("mail")
        client.enqueue_job("mail")
        return client.claim_job_batch("w", ["mail"])[0].lease_token


def test_a_failover_that_keeps_the_installation_and_loses_every_claim():
    with (
        temporary_server(settings=PRIMARY) as primary,
        standby_of(primary, synchronous=False) as standby,
    ):
        install(primary.dsn())
        catch_up(primary, standby)
        promote(standby)
        assert next_token(primary) == 1
        crash(primary)
        assert next_token(standby) > 10**8


def test_a_crash_after_which_the_server_keeps_its_start_time():
    with installed_server(settings=DURABLE) as server:
        tokens = [next_token(server)]
        for _ in range(2):
            with (
                psycopg.connect(server.dsn(), autocommit=True) as victim,
                psycopg.connect(server.dsn(), autocommit=True) as witness,
            ):
                os.kill(victim.info.backend_pid, signal.SIGKILL)
                wait_until(lambda: is_lost(witness), "the server to notice the crash")
            wait_until(lambda: is_up(server.dsn()), "the recovery")
            tokens.append(next_token(server))
            assert tokens[-1] >= tokens[-2] + 10**8


def test_no_sequence_is_unlogged(conn):
    """On some servers a promotion would leave it unreadable."""
    unlogged = "select relname from pg_class where relkind = 'S' and relpersistence = 'u'"
    assert conn.execute(unlogged).fetchall() == []
