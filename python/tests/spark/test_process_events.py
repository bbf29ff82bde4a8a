"""`process` meets the events of the worker matrix, each until all its tasks have ended."""

import asyncio
import os
import uuid
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from urllib.error import HTTPError

import psutil
import pytest
from drivers import Work, kill, until
from pyspark import TaskContext
from pyspark.errors import PythonException
from receiver import Receiver
from test_process_waits import active_jobs

from pgbaton import Client, Snooze
from pgbaton.spark import _progress, process
from pgbaton.spark._work.driver import starts

HOUR = timedelta(hours=1)
KEYS, STEPS = 6, 8
MODES = {
    "plain": {},
    "async": {},
    "key batches": {"key_batch_size": 3},
    "lists": {"max_size": 3},
}
every_mode = pytest.mark.parametrize(
    "case",
    [pytest.param(mode, marks=[] if mode == "plain" else pytest.mark.proof) for mode in MODES],
    indirect=True,
)


def application(post, mode):
    def log_in():
        session = {"id": uuid.uuid4().hex, "pid": os.getpid()}
        post("login", partition=TaskContext.get().partitionId(), **session)
        yield session
        post("logout", **session)

    def send(job):
        try:
            post("event", key=job.singleton_key, step=job.payload, **job.state)
        except HTTPError as error:
            if error.code == 429:
                raise Snooze(HOUR, pause="queue") from None
            raise

    async def send_async(job):
        await asyncio.to_thread(send, job)

    def send_list(jobs):
        for job in jobs:
            send(job)

    return log_in, {"async": send_async, "lists": send_list}.get(mode, send)


class Case:
    def __init__(self, spark, dsn, conn, client, receiver, pool, mode):
        self.spark, self.dsn, self.conn, self.client = spark, dsn, conn, client
        self.receiver, self.pool, self.mode = receiver, pool, mode

    def start(self, **options):
        log_in, handler = application(self.receiver.client(), self.mode)
        options |= {"tasks": 2, "capacity": 3, "horizon": 2 * HOUR, **MODES[self.mode]}
        self.call = Work(
            self.pool.submit(
                process, self.spark, self.dsn, "q", handler, lifespan=log_in, **options
            )
        )

    def until(self, condition):
        return until(condition, self.call)

    def strike(self, **statuses):
        self.until(self.receiver.is_holding.is_set)
        self.receiver.statuses = statuses
        self.receiver.gate.set()

    def until_no_task_is_left(self):
        def is_at_rest():
            rows = self.client.queue_progress(["q"], horizon=timedelta(0))
            is_busy = any(row.status in ("ready", "running") for row in rows)
            return not is_busy and not active_jobs(self.spark)

        self.until(is_at_rest)

    def let_the_hour_pass(self):
        self.client.resume_queue("q")
        waiting = "select id from pgbaton.live_jobs where run_at > now()"
        for (job,) in self.conn.execute(waiting).fetchall():
            self.client.reschedule_job("q", job)

    def judge(self, may_repeat=False, calls=1, lost_sessions=()):
        received, sessions = defaultdict(list), set()
        for request in self.receiver.log:
            if request.action == "logout":
                sessions.remove(request.body["id"])
            elif request.action == "login" and request.status == 200:
                sessions.add(request.body["id"])
            elif request.action == "event" and request.status == 200:
                assert request.body["id"] in sessions
                received[request.body["key"]].append(request.body["step"])
        assert sessions == set(lost_sessions)
        assert len(received) == KEYS
        for steps in received.values():
            firsts = list(dict.fromkeys(steps)) if may_repeat else steps
            assert firsts == list(range(STEPS))
            if self.mode != "key batches":  # there a crash repeats the rest of a batch
                assert steps == sorted(steps)
        partitions = Counter(login["partition"] for login in self.receiver.bodies("login"))
        assert max(partitions.values()) <= calls


@pytest.fixture
def case(request, spark, dsn, conn, monkeypatch):
    monkeypatch.setattr(starts, "LONGEST_PAUSE", 0.2)
    with Client(dsn) as client, Receiver() as receiver, ThreadPoolExecutor() as pool:
        client.create_fifo_queue("q", retry_delay=HOUR, retry_backoff=False)
        keys = [f"k{key}" for key in range(KEYS)] * STEPS
        client.enqueue_batch("q", [n // KEYS for n in range(len(keys))], keys)
        receiver.hold_at = 2 * KEYS
        yield Case(spark, dsn, conn, client, receiver, pool, getattr(request, "param", "plain"))
        client.pause_queue("q")  # ends the call of a test that failed
        receiver.gate.set()
        pool.shutdown()
        receiver.shutdown()


@every_mode
def test_an_outage_that_refuses_logins(case, caplog):
    case.start()
    case.strike(event=503, login=503)
    case.until_no_task_is_left()
    case.let_the_hour_pass()
    case.until(lambda: len(case.receiver.bodies("login", 503)) > starts.MOST_FAILED_STARTS + 2)
    case.receiver.statuses = {}
    case.let_the_hour_pass()
    done = case.call.result()
    assert (done.completed, done.failed) == (KEYS * STEPS, 0)
    assert caplog.text.count("lifespan failed: ") == 1
    assert caplog.text.count("The call tries again with growing pauses") == 1
    case.judge(may_repeat=case.mode == "lists")


def test_a_failed_logout_is_raised_when_the_work_is_done(case):
    case.start()
    case.strike(event=503, logout=503)
    case.until_no_task_is_left()
    assert case.receiver.bodies("logout", 503)
    case.receiver.statuses = {}
    case.let_the_hour_pass()
    with pytest.raises(PythonException, match=r"lifespan failed at its end: .*503") as raised:
        case.call.result()
    assert f"went on to its end: {KEYS * STEPS} completed; none remain" in str(raised.value)
    case.judge()


def test_revoked_credentials_end_the_call_after_the_longest_outage(case, monkeypatch):
    monkeypatch.setattr(starts, "LONGEST_OUTAGE", 0.1)
    case.start()
    case.strike(event=401, login=401)
    case.until_no_task_is_left()
    case.let_the_hour_pass()
    with pytest.raises(PythonException, match=r"no worker could start for an hour: .*401"):
        case.call.result()
    assert "failed" not in {row.status for row in case.client.queue_progress(["q"])}


def test_progress_names_the_failed_start(case, capsys, monkeypatch):
    monkeypatch.setattr(_progress, "INTERVAL_SECONDS", 0.2)
    case.start()
    case.strike(event=503, login=503)
    case.until_no_task_is_left()
    case.let_the_hour_pass()
    case.until(lambda: "The last start failed: lifespan failed" in capsys.readouterr().err)


@every_mode
def test_a_429(case):
    case.start()
    case.strike(event=429)
    case.until_no_task_is_left()
    case.receiver.statuses = {}
    case.let_the_hour_pass()
    done = case.call.result()
    assert (done.completed, done.retries) == (KEYS * STEPS, 0)
    case.judge(may_repeat=case.mode == "lists")


@every_mode
def test_a_deployment(case):
    case.start(worker_id="old")
    case.until(case.receiver.is_holding.is_set)
    case.spark.sparkContext.cancelAllJobs()
    assert "cancelled" in str(case.call.exception())
    case.receiver.gate.set()
    until(lambda: not case.client.list_workers())
    case.start(worker_id="new")
    assert case.call.result().retries == 0
    case.judge(calls=2)


@every_mode
def test_a_kill_of_the_workers_with_their_tasks(case):
    case.start(lease=HOUR)
    case.until(case.receiver.is_holding.is_set)
    case.until(lambda: sum(each.running_jobs > 0 for each in case.client.list_workers()) == 2)
    case.receiver.statuses = {"event": 503}
    ended = {logout["id"] for logout in case.receiver.bodies("logout")}
    killed = [login for login in case.receiver.bodies("login") if login["id"] not in ended]
    workers = [psutil.Process(login["pid"]) for login in killed]
    kill([each.parent().parent() for each in workers])
    for worker in workers:
        worker.kill()
    case.receiver.gate.set()
    case.until(lambda: not active_jobs(case.spark))
    for worker in case.client.list_workers():
        if worker.running_jobs:
            case.client.mark_worker_unresponsive(worker.worker_id)
    case.receiver.statuses = {}
    while not case.call.future.done():
        case.let_the_hour_pass()
        case.conn.execute("select pg_sleep(0.2)")
    assert case.call.result().failed == 0
    case.judge(may_repeat=True, lost_sessions=[login["id"] for login in killed])
