"""Lists are in the order that they claim, although ids do not rise across connections."""

import json
import random
from contextlib import ExitStack

import psycopg
import pytest
from internals import set_created_at
from typer.testing import CliRunner

from pgbaton import Client, Worker, _assemble
from pgbaton.cli import app

pytestmark = pytest.mark.slow

ENDED = ["completed", "failed", "given_up"]
LAST_ID = str(2**63 - 1)


@pytest.fixture
def pool(dsn):
    with ExitStack() as stack:
        yield [stack.enter_context(Client(dsn)) for _ in range(4)]


def paged(client, search, size, oldest_first=False, after=None):
    ids = []
    while True:
        page = client.find_jobs(search, size, after, oldest_first)
        assert len(page.job_ids) <= size
        ids += page.job_ids
        if (after := page.next_after) is None:
            return ids


def paged_by_id(client, search, size, oldest_first=False, after=None):
    """Continues from the last id of each page, and takes a short page for the last."""
    ids = []
    while True:
        page = client.find_jobs(search, size, after, oldest_first).job_ids
        assert not set(page) & set(ids)
        ids += page
        if len(page) < size:
            return ids
        after = str(page[-1])


def skip_ids(conn, count):
    """As if other sessions had used so many ids."""
    conn.execute(
        "select setval('pgbaton.job_id_seq', last_value + %s) from pgbaton.job_id_seq", [count]
    )


def key_show(dsn, queue, *options):
    shown = CliRunner().invoke(app, ["key", "show", queue, "k", "--json", "--dsn", dsn, *options])
    return [job["id"] for job in json.loads(shown.stdout)["jobs"]]


@pytest.mark.parametrize("oldest_first", [False, True])
def test_every_search_pages_by_time(conn, pool, oldest_first):
    dice = random.Random(7)  # noqa: S311
    client = pool[0]
    for queue in "ab":
        client.create_queue(queue)
        client.set_fifo_mode(queue, False)
    made = []
    for _ in range(80):
        [producer] = dice.choices(pool, [30, 10, 3, 1])
        queue, key, count = dice.choice("aab"), dice.choice("kl"), dice.choice([1, 1, 1, 2, 20])
        ids = producer.enqueue_batch(queue, [key] * count, [key] * count)
        made += [(job_id, queue, key) for job_id in ids]
        skip_ids(conn, dice.choice([0] * 9 + [32, 6400]))
    running = {job.id for job in client.claim_job_batch("w", ["b"], batch_size=30)}
    ids = [job_id for job_id, _, _ in made]
    assert ids != sorted(ids)
    of_key = [job_id for job_id, _, key in made if key == "k"]
    for search, expected in [
        ({}, ids),
        ({"queue": "b"}, [job_id for job_id, queue, _ in made if queue == "b"]),
        ({"singleton_key": "k"}, of_key),
        ({"payload": "k"}, of_key),
        ({"ids": ids[::3]}, ids[::3]),
        ({"states": ["active"]}, [job_id for job_id in ids if job_id in running]),
    ]:
        for size in (9, 1000):
            found = paged(client, search, size, oldest_first)
            assert found == expected[:: 1 if oldest_first else -1], (search, size)
        assert paged_by_id(client, search, 23, oldest_first) == found, search


@pytest.mark.parametrize("behind", [0, 12_096, 12_160, 12_224, 1_000_000])
@pytest.mark.parametrize("in_batch", [False, True])
def test_the_job_of_a_quiet_connection_is_the_latest(conn, pool, behind, in_batch):
    quiet, busy, *_ = pool
    quiet.create_queue("q")
    first = quiet.enqueue_job("q")
    skip_ids(conn, behind)
    others = busy.enqueue_batch("q", range(100))
    last = quiet.enqueue_batch("q", [1])[0] if in_batch else quiet.enqueue_job("q")
    assert busy.find_jobs(max_rows=2).job_ids == [last, others[-1]]
    assert paged(busy, {}, 40, oldest_first=True) == [first, *others, last]


@pytest.mark.parametrize("oldest_first", [False, True])
@pytest.mark.parametrize("is_upgraded", [False, True])
def test_a_job_that_lags_further(conn, pool, is_upgraded, oldest_first):
    """Earlier versions stored such jobs. A clock that was set back makes them too."""
    client = pool[0]
    client.create_queue("q")
    made = []
    for producer in pool:
        made += producer.enqueue_batch("q", range(10))
        skip_ids(conn, 32_000)
    late = made.pop(9)
    set_created_at(conn, late, conn.execute("select clock_timestamp()").fetchone()[0])
    if is_upgraded:
        conn.execute("select setval('pgbaton.early_job_id_seq', %s)", [max(made)])
    found = paged(client, {}, 7, oldest_first)[:: 1 if oldest_first else -1]
    assert sorted(found) == sorted([*made, late])
    assert found == [*made, late] or not is_upgraded
    found = paged_by_id(client, {}, 7, oldest_first, "0" if oldest_first else LAST_ID)
    assert found[:: 1 if oldest_first else -1] == [*made, late]


def test_an_id_as_cursor_continues_from_its_place(pool):
    pool[0].create_queue("q")
    ids = [pool[n % 4].enqueue_job("q") for n in range(12)]
    for n, job_id in enumerate(ids):
        assert paged(pool[0], {}, 2, after=str(job_id)) == ids[:n][::-1]
        assert paged(pool[0], {}, 2, oldest_first=True, after=str(job_id)) == ids[n + 1 :]
    assert paged(pool[0], {}, 2, True, "0") == paged(pool[0], {}, 2, False, LAST_ID)[::-1] == ids
    assert paged(pool[0], {}, 2, False, "0") == paged(pool[0], {}, 2, True, "1000") == []


@pytest.mark.parametrize("oldest_first", [False, True])
@pytest.mark.parametrize("erased", [1, 5])
def test_paging_from_an_erased_job_loses_none(pool, oldest_first, erased):
    client = pool[0]
    client.create_queue("q")
    made = [pool[n % 4].enqueue_job("q") for n in range(24)]
    client.cancel_jobs(job_ids=made)
    seen, after = [], None
    while ids := client.find_jobs({}, 5, after, oldest_first).job_ids:
        seen += ids
        after = str(ids[-1])
        assert client.delete_jobs(job_ids=ids[-erased:])
    assert set(seen) == set(made)
    assert len(seen) == len(made) or erased == 1


@pytest.mark.parametrize("oldest_first", [False, True])
def test_paging_through_the_failures_of_a_key_while_retrying_them(pool, oldest_first):
    client = pool[0]
    client.create_queue("q", max_attempts=1)
    client.set_fifo_mode("q", False)
    made = [pool[n % 4].enqueue_job("q", singleton_key="k") for n in range(20)]
    for job in client.claim_job_batch("w", ["q"], batch_size=20):
        client.fail_job(job.id, "refused", job.lease_token)
    search = {"singleton_key": "k", "states": ["failed", "given_up"]}
    seen, after = [], None
    while ids := client.find_jobs(search, 7, after, oldest_first).job_ids:
        seen += ids
        after = str(ids[-1])
        client.retry_job("q", ids[-1])
        for job in client.claim_job_batch("w", ["q"]):
            client.complete_job(job.id, lease_token=job.lease_token)
    assert seen == made[:: 1 if oldest_first else -1]


def test_other_jobs_in_between_do_not_cut_a_page_by_id_short(pool):
    quiet, busy, *_ = pool
    for queue in "ab":
        quiet.create_queue(queue)
    made = quiet.enqueue_batch("a", range(3))
    busy.enqueue_batch("b", range(5000))
    made += quiet.enqueue_batch("a", range(3))
    assert paged_by_id(quiet, {"queue": "a"}, 2, oldest_first=True) == made
    assert paged_by_id(quiet, {"queue": "a"}, 2) == made[::-1]


@pytest.mark.parametrize("after", ["t", "t1", "t1_2_x", "t1_2_3_4", "t1_2_9223372036854775808"])
def test_a_malformed_cursor_is_refused(pool, after):
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="after is"):
        pool[0].find_jobs(after=after)


def test_a_bulk_action_takes_the_oldest_first(pool):
    pool[0].create_queue("q")
    made = [pool[n % 4].enqueue_job("q") for n in range(12)]
    assert pool[0].act_on_jobs("cancel", {"queue": "q"}, max_rows=5).done == 5
    assert paged(pool[0], {"states": ["pending"]}, 50, oldest_first=True) == made[5:]


@pytest.mark.parametrize("options", [{}, {"key_batch_size": 25}])
def test_the_history_of_a_key_is_as_it_ran(conn, dsn, pool, options):
    pool[0].create_fifo_queue("q")
    made = [pool[-n % 4].enqueue_job("q", singleton_key="k") for n in range(60)]
    # The time of an enqueue is taken before it waits for its key, so it does not give the order.
    earlier = "select id, created_at - id * interval '1 second' from pgbaton.jobs"
    for job_id, at in conn.execute(earlier).fetchall():
        set_created_at(conn, job_id, at)
    ran = []
    worker = Worker(dsn, **options)
    worker.handler("q")(lambda job: ran.append(job.id))
    worker.run(burst=True)
    assert ran == made
    search = {"queue": "q", "singleton_key": "k", "states": ENDED}
    assert paged(pool[0], search, 7) == made[::-1]
    assert paged(pool[0], search, 7, oldest_first=True) == made
    assert paged_by_id(pool[0], search, 7) == made[::-1]
    assert paged_by_id(pool[0], search, 7, oldest_first=True) == made
    waiting = [producer.enqueue_job("q", singleton_key="k") for producer in reversed(pool)]
    assert key_show(dsn, "q") == made[-10:] + waiting
    # What the guide recommends for Spark's reads.
    rows = conn.execute("select id from pgbaton.finished_jobs order by claimed_at, finished_at, id")
    assert [job_id for (job_id,) in rows] == made


def test_key_history_orders_a_dead_letter_by_its_last_attempt(dsn, pool):
    client = pool[0]
    client.create_fifo_queue("q", max_attempts=1, on_exhausted="continue")
    retried, skipped, dead, done = (p.enqueue_job("q", singleton_key="k") for p in pool)
    for _ in range(3):
        [job] = client.claim_job_batch("w", ["q"])
        client.fail_job(job.id, "no", job.lease_token)
    for retry in (False, True):
        if retry:
            client.retry_job("q", retried)
        [job] = client.claim_job_batch("w", ["q"])
        client.complete_job(job.id, lease_token=job.lease_token)
    client.skip_job("q", skipped)
    assert key_show(dsn, "q") == [skipped, dead, done, retried]


def test_a_key_without_order_shows_what_ran_and_then_the_rest(dsn, pool):
    client = pool[0]
    client.create_queue("q")
    client.set_fifo_mode("q", False)
    made = [pool[-n % 4].enqueue_job("q", singleton_key="k", priority=n) for n in range(6)]
    for _ in range(2):
        [job] = client.claim_job_batch("w", ["q"], batch_size=1)
        client.complete_job(job.id, lease_token=job.lease_token)
    assert key_show(dsn, "q") == [made[5], made[4], *made[:4]]


def test_the_upgrade_notes_which_jobs_may_lag_further(conn, pool):
    pool[0].create_queue("q")
    stored = pool[0].enqueue_job("q")
    conn.execute("alter type pgbaton.worker_info drop attribute queues")
    conn.execute("drop sequence pgbaton.early_job_id_seq")
    [migration] = (_assemble.source_root() / "migrations").glob("*_list_order.sql")
    conn.execute(migration.read_bytes())
    [(early,)] = conn.execute("select pg_sequence_last_value('pgbaton.early_job_id_seq')")
    assert stored <= early < pool[1].enqueue_job("q")
