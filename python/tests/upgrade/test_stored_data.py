"""What each stored format holds reads the same after an upgrade, and keeps its meaning."""

import uuid

import frozen
import psycopg
import pytest
from invariants import assert_sound
from routes import FROM_FORMAT_1, Upgrade, routes, sampled_by_release

READS = [
    "select to_jsonb(j) || to_jsonb(pgbaton.get_job(j.id)) from pgbaton.jobs as j order by j.id",
    "select to_jsonb(q) from pgbaton.list_queues() as q order by q.queue",
    "select to_jsonb(s) from pgbaton.list_schedules() as s",
    "select to_jsonb(s) from pgbaton.list_subscriptions() as s",
    "select to_jsonb(v) from pgbaton.kv_list('{lost}') as v",
    "select to_jsonb(r) from pgbaton.spark_run('parts') as r",
    "select to_jsonb(e) || jsonb_build_object('xid', coalesce(first_xid::text, xmin::text))"
    " from pgbaton.job_error as e order by job_id",
]
# The calls that take a claimed job to each state.
STATES = {
    "active": "report_progress(id, token, 40)",
    "completed": "complete_job(id, '1.10', token)",
    "retry": "fail_job(id, 'later', token)",
    "failed": "fail_job(id, 'never', token, false)",
    "stopped": "stop_job(id, 'enough', token)",
    "cancelling": "cancel_jobs(job_ids => array[id])",
    "unknown_stopped": "mark_job_unknown_stopped(id, 'gone')",
    "unknown_retry": "mark_worker_unresponsive('unknown_retry')",
}
POLICIES = ["standard", "fifo", "short", "singleton", "stately", "exclusive"]
STAGED = uuid.UUID(int=1)


def call(conn, text, *arguments):
    return conn.execute(f"select * from pgbaton.{text}", arguments).fetchall()  # noqa: S608


def claim(conn, queue, size, worker="w"):
    ask = "select id, lease_token, payload from pgbaton.claim_job_batch(%s, %s, batch_size => %s)"
    return conn.execute(ask, [worker, [queue], size]).fetchall()


def write_part(conn, part, parts=2):
    conn.execute(
        "insert into pgbaton.enqueue_inbox (queue, run_id, part, parts)"
        " values ('spark', 'parts', %s, %s)",
        [part, parts],
    )


def write_run(conn, payloads):
    attempt = uuid.uuid4()
    call(conn, "spark_stage('whole', %s, 0, 0, 'spark', %s)", attempt, payloads)
    return call(conn, "spark_commit('whole', %s, 2)", [attempt])


def fill(conn):
    for queue in POLICIES:
        call(conn, "create_queue(%s, %s, retry_delay => '1 h', lease => '1 h')", queue, queue)
        if queue == "standard":
            call(conn, "set_fifo_mode(%s, false)", queue)
        enqueue = "enqueue_job(%s, singleton_key => %s, dedup_id => %s, keys_if_undelivered => %s)"
        for state, step in STATES.items():
            call(conn, enqueue, queue, state, state, '[["lost"]]')
            [(job, token, _)] = claim(conn, queue, 1, state)
            text = f"select pgbaton.{step} from (values (%s::bigint, %s::bigint)) as j (id, token)"  # noqa: S608
            conn.execute(text, [job, token])
        [(job,)] = call(conn, "enqueue_job(%s, singleton_key => 'cancelled')", queue)
        call(conn, "cancel_jobs(job_ids => %s)", [job])

    for queue, policy in (("line", "standard"), ("key", "fifo")):
        call(conn, "create_queue(%s, %s)", queue, policy)
        keys = ["k"] * 70 if policy == "fifo" else None
        call(conn, "enqueue_batch(%s, %s::jsonb[], %s)", queue, list(map(str, range(70))), keys)
        first = claim(conn, queue, 5)
        call(conn, "release_jobs(%s, %s)", [job[0] for job in first], first[0][1])
    call(conn, "pause_key('key', 'k')")
    call(conn, "create_schedule('leap', 'standard', '0 3 29 2 *', 'Europe/Berlin')")
    call(conn, "subscribe('standard', 'order.*')")
    conn.execute("update pgbaton.job_error set first_xid = '7' where message = 'never'")

    call(conn, "create_queue('spark')")
    call(conn, "grant_queue('pgbaton_producer', 'spark', 'enqueue')")
    conn.execute("set role pgbaton_producer")
    write_part(conn, 0)
    write_run(conn, "{1,2}")
    call(conn, "spark_stage('staged', %s, 0, 0, 'spark', '{1,2}')", STAGED)
    call(conn, "spark_stage('staged', %s, 0, 1, 'spark', '{3}', dedup_ids => '{d}')", STAGED)
    conn.execute("reset role")


def read(conn):
    return [row for query in READS for (row,) in conn.execute(query)]


@pytest.fixture(scope="module", params=[frozen.FORMAT_1, *map(sampled_by_release, frozen.EARLIER)])
def upgraded(request, extension_server, scripts_from):
    route = Upgrade(extension_server, False, request.param, *scripts_from(request.param))
    dsn = route.install(route.old, "stored")
    with psycopg.connect(dsn, autocommit=True) as conn:
        conn.execute("create publication everything for all tables")
        fill(conn)
        before = read(conn)
        route.upgrade(dsn)
        yield conn, before


@pytest.fixture
def conn(upgraded):
    with upgraded[0].transaction(force_rollback=True):
        yield upgraded[0]


def test_everything_reads_the_same(upgraded):
    conn, before = upgraded
    [(states,)] = conn.execute("select enum_range(null::pgbaton.job_state)::text[]")
    assert {row.get("state") for row in before} >= set(states)
    for was, now in zip(before, read(conn), strict=True):
        was.pop("first_xid", None)  # a row that is moved gets its xmin there
        assert {name: now[name] for name in was} == was
    assert_sound(conn)


def test_leases_and_dedup_ids_hold(conn):
    held = "select lo, lease_token from pgbaton.span where state = 'active' order by lo"
    again = "enqueue_job(%s, singleton_key => 'x', dedup_id => 'active', on_duplicate => 'skip')"
    for queue, (job, token) in zip(POLICIES, conn.execute(held).fetchall(), strict=True):
        assert call(conn, "complete_jobs(%s, %s)", [job], token) == [(1, job, "ok")]
        assert call(conn, again, queue) == [(job,)]


@pytest.mark.parametrize("queue", ["line", "key"])
def test_order_is_kept_and_new_jobs_come_last(conn, queue):
    call(conn, "enqueue_job(%s, '70', singleton_key => %s)", queue, "k" if queue == "key" else None)
    assert claim(conn, "key", 1) == []
    call(conn, "resume_key('key', 'k')")
    seen = []
    while jobs := claim(conn, queue, 3):
        seen += [payload for *_, payload in jobs]
        call(conn, "complete_claim(%s)", jobs[0][1])
    assert seen == list(range(71))


def test_a_restricted_role_stays_restricted(conn):
    conn.execute("set local role pgbaton_producer")
    with pytest.raises(psycopg.Error) as refused:
        call(conn, "enqueue_job('standard')")
    assert refused.value.sqlstate == "PB009"


def test_spark_runs_resume_and_are_not_repeated(conn):
    conn.execute("set local role pgbaton_producer")
    assert call(conn, "spark_run('parts')") == [(0, 1, 0)]
    for other_data in (lambda: write_run(conn, "{3,4}"), lambda: write_part(conn, 0, parts=3)):
        with pytest.raises(psycopg.Error) as refused, conn.transaction():
            other_data()
        assert refused.value.sqlstate == "PB013"
    write_part(conn, 0)
    write_part(conn, 1)
    assert write_run(conn, "{1,2}") == [(0, 0, 2)]
    assert call(conn, "spark_commit('staged', %s, 3)", [STAGED]) == [(3, 0, 0)]
    conn.execute("reset role")
    assert len(claim(conn, "spark", 100)) == 2 + 2 + 3


@routes(FROM_FORMAT_1[0])
def test_the_largest_attempt_limit_of_format_1_can_be_retried(route):
    dsn = route.install(route.old, "attempts")
    with psycopg.connect(dsn, autocommit=True) as conn:
        call(conn, "create_queue('q', max_attempts => 2147483647)")
        call(conn, "enqueue_job('q')")
        call(conn, "enqueue_job('q', max_attempts => 2147483647)")
        route.upgrade(dsn)
        for job, token, _ in claim(conn, "q", 2):
            call(conn, "fail_job(%s, 'no', %s, false)", job, token)
        call(conn, "retry_jobs('q')")
        call(conn, "update_queue('q', lease => '1 h')")
        assert len(claim(conn, "q", 2)) == 2
