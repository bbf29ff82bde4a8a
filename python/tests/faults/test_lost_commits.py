"""After a failover that lost commits, old tokens are refused and streams miss nothing."""

from contextlib import closing
from dataclasses import dataclass

import psycopg
import pytest
from psycopg.types.json import Jsonb
from servers import installed_server
from sessions import Session
from standbys import PRIMARY, catch_up, crash, promote, standby_of

CLAIM = "select id, lease_token from pgbaton.claim_job_batch('w', '{mail}', batch_size => 1)"
LOST = 100


def claim_new(conn, payload="job"):
    conn.execute("select pgbaton.enqueue_job('mail', %s)", [Jsonb(payload)])
    return conn.execute(CLAIM).fetchone()


def work(conn, payload, count):
    claims = []
    for _ in range(count):
        claims.append(claim_new(conn, payload))
        conn.execute("select pgbaton.complete_job(%s, null, %s)", claims[-1])
    return claims


def offset(conn, after):
    given = None if after is None else Jsonb(after)
    return conn.execute("select pgbaton.ended_jobs_offset(%s)", [given]).fetchone()[0]


def read(conn, after, until):
    query = "select payload from pgbaton.ended_jobs(%s, %s)"
    return [payload for (payload,) in conn.execute(query, [Jsonb(after), Jsonb(until)])]


@dataclass
class Failover:
    conn: psycopg.Connection
    held: tuple
    lost: list
    new: list
    offsets: dict


@pytest.fixture(scope="module")
def failover():
    with (
        installed_server(settings=PRIMARY) as primary,
        standby_of(primary, synchronous=False) as standby,
    ):
        with psycopg.connect(primary.dsn(), autocommit=True) as old:
            old.execute("select pgbaton.create_queue('mail', lease => '1 hour')")
            offsets = {"empty": offset(old, {})}
            work(old, "kept", 3)
            held = claim_new(old, "held")
            offsets["replicated"] = offset(old, {})
            catch_up(primary, standby)
            crash(standby)
            lost = work(old, "lost", LOST)
            offsets["ahead"] = offset(old, offsets["replicated"])
            offsets["latest"] = offset(old, None)
        crash(primary)
        standby.start()
        promote(standby)
        with psycopg.connect(standby.dsn(), autocommit=True) as conn:
            yield Failover(conn, held, lost, work(conn, "new", 2 * LOST), offsets)


def test_ids_are_issued_again_but_tokens_are_not(failover):
    (lost_ids, lost_tokens), (ids, tokens) = (
        zip(*claims, strict=True) for claims in (failover.lost, failover.new)
    )
    assert set(lost_ids) & set(ids)
    assert max(lost_tokens) < min(tokens) <= max(tokens) < 10**14


def test_a_lease_that_the_standby_received_stays_valid(failover):
    with failover.conn.transaction(force_rollback=True):
        query = "select verdict from pgbaton.complete_jobs(array[%s::bigint], %s)"
        assert failover.conn.execute(query, failover.held).fetchone() == ("ok",)


@pytest.mark.parametrize("name", ["replicated", "ahead", "latest"])
def test_a_stream_gets_each_job_of_the_new_primary_once(failover, name):
    after = failover.offsets[name]
    until = offset(failover.conn, after)
    assert read(failover.conn, after, until) == ["new"] * 2 * LOST
    assert offset(failover.conn, until) == until


def test_a_replayed_batch_has_no_job_of_the_new_primary(failover):
    assert read(failover.conn, failover.offsets["empty"], failover.offsets["ahead"]) == ["kept"] * 3


def test_an_offset_of_an_earlier_version_continues_and_gets_a_time(conn):
    conn.execute("select pgbaton.create_queue('mail')")
    first, second = claim_new(conn), claim_new(conn)
    with conn.transaction():
        # The job with the older transaction finishes later.
        conn.execute("select pg_current_xact_id()")
        with psycopg.connect(conn.info.dsn, password=conn.info.password) as other:
            other.execute("select pgbaton.complete_job(%s, null, %s)", second)
        conn.execute("select pgbaton.complete_job(%s, null, %s)", first)
    [(xid,)] = conn.execute("select max(xmin::text::bigint) from pgbaton.job_history")
    until = offset(conn, {"xid": xid})
    assert len(read(conn, {"xid": xid}, until)) == 1
    assert "finished_at" in until
    assert offset(conn, until) == until


def lose_tokens(conn, back_to):
    """What a crash leaves: old tokens, and an epoch that is not the current one."""
    conn.execute("select setval('pgbaton.lease_token_seq', %s)", [back_to])
    conn.execute("select setval('pgbaton.token_epoch_seq', 1, false)")


def next_token(dsn):
    with psycopg.connect(dsn, autocommit=True) as session:
        return claim_new(session)[1]


def test_tokens_of_a_new_database_count_from_one(dsn, conn):
    conn.execute("select pgbaton.create_queue('mail')")
    assert [claim_new(conn)[1], claim_new(conn)[1], next_token(dsn)] == [1, 2, 17]


@pytest.mark.parametrize("now", ["2001-01-01", "2030-01-01", "2300-01-01"])
def test_a_second_loss_repeats_no_token_whatever_the_clock_says(dsn, conn, now):
    conn.execute("select pgbaton.create_queue('mail', lease => '1 hour')")
    tokens = []
    for seconds in range(3):
        conn.execute(
            "create or replace function pgbaton._now() returns timestamptz language sql"
            f" as $$ select timestamptz '{now}' + interval '{seconds} s' $$"
        )
        lose_tokens(conn, tokens[0] if tokens else 1)
        tokens.append(next_token(dsn))
    assert len(set(tokens)) == 3
    assert all(10**8 <= token < 10**14 for token in tokens)


def test_tokens_move_on_after_a_restore(dsn, conn):
    conn.execute("select pgbaton.create_queue('mail')")
    claim_new(conn)
    conn.execute(
        "select setval('pgbaton.token_epoch_seq', last_value - 1) from pgbaton.token_epoch_seq"
    )
    assert next_token(dsn) > 10**8


def test_two_first_claims_move_the_tokens_once_and_keep_no_lock(dsn, conn):
    conn.execute("select pgbaton.create_queue('mail'), pgbaton.create_queue('other')")
    conn.execute("select pgbaton.enqueue_job('mail'), pgbaton.enqueue_job('other')")
    lose_tokens(conn, 1)
    with (
        closing(Session(dsn, conn)) as gate,
        closing(Session(dsn, conn)) as one,
        closing(Session(dsn, conn)) as other,
    ):
        gate.begin()
        gate.rows("select pg_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 4)")
        claims = []
        for session, queue in ((one, "mail"), (other, "other")):
            session.begin()
            query = "select lease_token from pgbaton.claim_job_batch('w', array[%s])"
            claims.append(session.start(query, queue).until_settled())
        gate.commit()
        assert abs(claims[0].one() - claims[1].one()) == 16


def test_repair_does_not_take_a_key_batch_for_the_last_token(conn):
    conn.execute("select pgbaton.create_fifo_queue('orders'), pgbaton.create_queue('mail')")
    conn.execute("select pgbaton.enqueue_batch('orders', '{1,2}', '{k,k}')")
    conn.execute("select pgbaton.report_and_claim('[]', 'w', key_batch_size => 2)")
    conn.execute("select setval('pgbaton.job_id_seq', 1, false)")
    conn.execute("select pgbaton.repair_sequences()")
    assert 10**12 < claim_new(conn)[1] < 10**14
