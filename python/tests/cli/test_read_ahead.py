"""`enqueue --file` reads a batch during the call before it, and fails as if it did not."""

import json
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
from workers import PATIENCE, wait_until

from pgbaton import Client
from pgbaton._client import payload_size
from pgbaton.cli import _enqueue, _load

pytestmark = pytest.mark.slow

BATCH = 4
HELD = '{"dedup_id": "held", "on_duplicate": "error"}'
FIRST_BATCH = ["{}", "{}", HELD, "{}"]
BAD_ROWS = {
    "no JSON": (b"{]", 2, "the line is not JSON"),
    "no record": (b"{", 2, "this is not JSON by itself"),
    "no text": (b"\xff", 2, "not UTF-8"),
    "too large": (b'{"payload": "%s"}' % (b"x" * 2000), 1, "payload of 2002 bytes"),
    "refused": (b'{"max_attempts": 0}', 1, "max_attempts"),
}


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    monkeypatch.setattr(_load, "BATCH_JOBS", BATCH)
    monkeypatch.setattr(payload_size, "MAX_BYTES", 1000)


@pytest.fixture
def holder(dsn, client):
    """An open transaction, for which the first batch waits. If it commits, that batch fails."""
    with psycopg.connect(dsn) as connection:
        Client(connection=connection).enqueue_job("mail", dedup_id="held")
        yield connection


def waiting_calls(holder):
    query = "select pid from pg_locks where pg_backend_pid() = any (pg_blocking_pids(pid))"
    return [pid for (pid,) in holder.execute(query)]


def before_line(monkeypatch, line, action):
    """Runs the action when the command asks for that line."""
    records = _enqueue.records

    def watched(*arguments):
        for record in records(*arguments):
            yield record
            if record[0] == line - 1:
                action()

    monkeypatch.setattr(_enqueue, "records", watched)


@pytest.fixture
def enqueue(run, holder, monkeypatch):
    """Loads two batches, and acts while the second is read and the call for the first waits."""

    def enqueue(last_line, action):
        before_line(
            monkeypatch, BATCH + 2, lambda: action(wait_until(lambda: waiting_calls(holder))[0])
        )
        text = "\n".join([*FIRST_BATCH, "{}", ""]).encode() + last_line
        return run("enqueue", "mail", "--jobs", "--lines", "-", input=text)

    return enqueue


def error_of(result):
    assert result.stdout == ""
    return result.exit_code, re.sub(r"[│\s]+", " ", result.stderr)


def total(client):
    return client.queue_stats("mail")[0].total


def test_the_next_batch_is_read_during_a_call(enqueue, holder, client):
    done = enqueue(b'{"payload": 6}', lambda _: holder.rollback())
    ids = [int(line) for line in done.stdout.split()]
    assert ids == sorted(set(ids))
    assert [client.get_job(job).payload for job in ids] == [{}] * 5 + [6]


@pytest.mark.parametrize(("row", "code", "cause"), BAD_ROWS.values(), ids=BAD_ROWS)
def test_a_bad_row_is_reported_if_the_call_succeeds(enqueue, holder, client, row, code, cause):
    exit_code, said = error_of(enqueue(row, lambda _: holder.rollback()))
    assert (exit_code, total(client)) == (code, 0)
    assert f"line 6: {cause}" in said


@pytest.mark.parametrize("row", [row for row, _, _ in BAD_ROWS.values()], ids=BAD_ROWS)
def test_a_refused_job_is_reported_instead_of_a_later_bad_row(enqueue, holder, client, row):
    code, said = error_of(enqueue(row, lambda _: holder.commit()))
    assert (code, re.findall(r"line \d+", said), total(client)) == (1, ["line 3"], 1)
    assert "PB006" in said


@pytest.mark.parametrize("row", [b"{}", b"{]"])
def test_a_lost_connection_is_reported_instead_of_a_later_bad_row(enqueue, holder, client, row):
    lost = enqueue(row, lambda pid: holder.execute("select pg_terminate_backend(%s)", [pid]))
    code, said = error_of(lost)
    assert (code, total(client)) == (1, 0)
    assert said == "pgbaton: terminating connection due to administrator command (57P01) "


def test_ctrl_c_while_reading_cancels_the_call(enqueue, holder, client, caplog):
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # background jobs ignore it
    try:
        stopped = enqueue(b"{}", lambda _: signal.raise_signal(signal.SIGINT))
    finally:
        signal.signal(signal.SIGINT, before)
    assert error_of(stopped) == (130, "")
    wait_until(lambda: not waiting_calls(holder))
    assert (total(client), caplog.records) == (0, [])


def test_a_large_record_is_not_held_while_the_next_is_read(run, client, monkeypatch):
    monkeypatch.setattr(_load, "BATCH_SIZE", 100)
    held, sizes, batches = [], [], _enqueue.batches
    monkeypatch.setattr(_enqueue, "batches", lambda *a: (held.append(b) or b for b in batches(*a)))
    before_line(monkeypatch, 2, lambda: sizes.append(len(held[0])))
    ids = run.out("enqueue", "mail", "--lines", "-", input=f'"{"x" * 300}"\n2').split()
    assert (sizes, len(ids)) == ([0], 2)


@pytest.mark.parametrize("commits", [True, False])
def test_a_silent_pipe_does_not_delay_the_result_of_a_call(run, holder, client, tmp_path, commits):
    os.mkfifo(path := tmp_path / "pipe")
    with ThreadPoolExecutor(1) as pool:
        loading = pool.submit(run, "enqueue", "mail", "--jobs", "--lines", path)
        with path.open("w") as pipe:
            # The encoding is detected from the first 4,096 bytes.
            pipe.write("\n".join([*FIRST_BATCH, "{" + " " * 4096]))
            pipe.flush()
            wait_until(lambda: waiting_calls(holder))
            if commits:
                holder.commit()
                code, said = error_of(loading.result(PATIENCE))
                assert (code, re.findall(r"line \d+", said)) == (1, ["line 3"])
            else:
                holder.rollback()
                pipe.write("}")
    assert total(client) == (1 if commits else 5)


def test_outcomes_keep_their_order_across_batches(run, client):
    lines = "\n".join(json.dumps({"dedup_id": f"d{n % 6}"}) for n in range(10))
    done = run.json("enqueue", "mail", "--jobs", "--skip-duplicates", "--lines", "-", input=lines)
    assert [one["ordinal"] for one in done] == list(range(1, 11))
    assert [one["outcome"] for one in done] == ["enqueued"] * 6 + ["duplicate"] * 4
    assert [one["job_id"] for one in done[6:]] == [one["job_id"] for one in done[:4]]


def test_shared_options_are_converted_once(run, client, monkeypatch):
    converted, job_list = [], _load.job_list
    monkeypatch.setattr(_load, "job_list", lambda jobs: converted.append(jobs) or job_list(jobs))
    keys = ["null", 'a "b" \\', "é", "7", "8"]
    rows = "\n".join(["id,n", *('"{}",1'.format(key.replace('"', '""')) for key in keys)])
    options = ["--format=csv", "--key-field=id", "--priority=5", "--tag=t"]
    ids = run.out("enqueue", "orders", "--file", "-", *options, input=rows).split()
    jobs = [client.get_job(int(job)) for job in ids]
    assert [(j.singleton_key, j.priority, j.tags) for j in jobs] == [(k, 5, ["t"]) for k in keys]
    assert len(converted) == 1


def test_options_that_python_takes_for_equal_stay_apart(run, client):
    keys = [1, True, 1.0, "a\tb"]
    lines = "\n".join(json.dumps({"singleton_key": key}) for key in keys)
    ids = run.out("enqueue", "orders", "--jobs", "--lines", "-", input=lines).split()
    assert [client.get_job(int(job)).singleton_key for job in ids] == ["1", "true", "1.0", "a\tb"]


def test_remembered_options_take_bounded_memory(monkeypatch):
    monkeypatch.setattr(_load, "BATCH_SIZE", 200)
    options = _load.Options()
    for n in range(100):
        assert options.members({"job_type": f"t{n}"}) == f',"job_type":"t{n}"'
        assert len(options._known) < 10
