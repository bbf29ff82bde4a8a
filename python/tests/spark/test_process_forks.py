"""How worker processes start and end, and where their logs go. These tests need no JVM."""

import logging
import logging.handlers
import os
import shutil
import subprocess
import sys
import threading
import traceback
from importlib import import_module
from pathlib import Path

import psutil
import pytest
from drivers import until
from test_process_tasks import call, client  # noqa: F401

from pgbaton._runtime.logs.setup import LogSetup
from pgbaton.spark._work.shared.shipping import TaskState
from pgbaton.spark._work.task import forks, worker_process


@pytest.fixture(autouse=True)
def short_idle_time(monkeypatch):
    monkeypatch.setattr(worker_process, "LEAST_IDLE_SECONDS", 0.1)


@pytest.fixture
def run(call, client):  # noqa: F811
    """Runs one job in a task of its own, and returns its result."""

    def run(handler, **options):
        job = client.enqueue_job("q")
        call(handler, **options).finish()
        return client.get_job(job).result

    return run


def end_fork_server():
    server = forks._servers.pop()
    server.requests.close()
    server.process.wait()


def is_running(pid):
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def test_workers_share_the_imports_and_nothing_else(run):
    def look(job):
        sys.marks = [*getattr(sys, "marks", []), job.id]
        return os.getppid(), os.getpid(), len(sys.marks), import_module("numpy.random").rand()

    first, second = run(look), run(look)
    assert first[0] == second[0] != os.getpid()
    assert [a == b for a, b in zip(first[1:], second[1:], strict=True)] == [False, True, False]


@pytest.mark.parametrize(
    ("start", "look", "expected"),
    [
        ("import numpy.random", "numpy.random.rand()", 2),
        ("thread = threading.Timer(3600, int); thread.daemon = True; thread.start()", "None", 1),
    ],
    ids=["random numbers", "threads"],
)
def test_what_sitecustomize_sets_up_works(run, tmp_path, monkeypatch, start, look, expected):
    (tmp_path / "sitecustomize.py").write_text(f"import threading\n{start}")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))

    def handler(job):
        names = vars(sys.modules["sitecustomize"])
        assert names.get("thread", threading.current_thread()).is_alive()
        return [eval(look, names)]  # noqa: S307

    results = [run(handler, max_jobs=1)[0] for _ in range(expected)]
    assert len(set(results)) == expected
    end_fork_server()


def test_a_fork_server_that_was_killed_is_replaced(run, client):  # noqa: F811
    def kill_parent(job):
        if job.attempt == 1:
            psutil.Process().parent().kill()
            threading.Event().wait()
        return "done"

    client.update_queue("q", retry_delay="0 s")
    assert run(kill_parent) == "done"


def test_a_thread_with_work_left_is_waited_for(run, tmp_path):
    def upload(job):
        (timer := threading.Timer(1, (tmp_path / "uploaded").touch)).daemon = False
        timer.start()

    run(upload)
    assert (tmp_path / "uploaded").exists()


def test_threads_and_programs_end_with_their_worker(run):
    def start(job):
        threading.Thread(target=threading.Event().wait).start()
        return os.getpid(), subprocess.Popen(["sleep", "600"]).pid

    pids = run(start)
    until(lambda: not any(map(is_running, pids)))


def test_workers_follow_a_working_folder_that_is_deleted(run, tmp_path, monkeypatch):
    def read(job):
        return Path("model").exists() and Path("model").read_text(), str(Path.cwd())

    def run_with(model):
        shutil.rmtree(folder)
        if model:
            folder.mkdir()
            (folder / "model").write_text(model)
        return run(read)

    (folder := tmp_path / "session").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYTHONPATH", "relative")
    monkeypatch.setattr(TaskState, "capture", lambda _: TaskState({}, str(folder)))
    models, folders = zip(*map(run_with, ("first", "second", False)), strict=True)
    assert (models, folders) == (("first", "second", False), (str(folder), str(folder), "/"))


@pytest.fixture
def records(run, monkeypatch):
    """Those that reach a handler of the logger `app` in Spark's Python worker."""
    monkeypatch.setattr(TaskState, "capture", lambda _: TaskState({}, "", LogSetup.capture()))
    logger, handler = logging.getLogger("app"), logging.handlers.BufferingHandler(10_000)
    logger.setLevel(logging.INFO)
    logger.addHandler(handler)
    yield handler.buffer
    logger.removeHandler(handler)
    logger.setLevel(logging.NOTSET)


def test_records_arrive_whole_and_in_order_even_before_a_crash(run, records):
    def explain(job):
        log = logging.getLogger("app.crm")
        if job.attempt > 1:
            return
        log.debug("below the level")
        log.info("order %s", threading.Lock, extra={"ids": {"order": (1, 2)}, "lock": sys.stdin})
        log.info("wrong format %d", "text")
        try:
            {}["customer"]
        except KeyError:
            log.exception("lookup")
        for number in range(3000):
            log.warning("%d %s", number, "x" * 100)
        os._exit(1)

    run(explain)
    order, lookup, *rest = records
    assert (order.name, order.funcName, order.ids) == ("app.crm", "explain", {"order": [1, 2]})
    assert order.getMessage() == f"order {threading.Lock}"
    kind, error, stack = lookup.exc_info
    assert (kind.__name__, str(error)) == ("KeyError", "'customer'")
    assert [frame.line for frame in traceback.extract_tb(stack)] == ['{}["customer"]']
    assert logging.Formatter().format(lookup).endswith("KeyError: 'customer'")
    assert [int(each.getMessage().split()[0]) for each in rest] == list(range(3000))


def test_the_users_own_logging_works_and_no_line_is_doubled(run, records, tmp_path):
    def set_up():
        handler = logging.FileHandler(tmp_path / "module")
        logging.getLogger("app").addHandler(handler)
        return handler

    def say(job):
        set_up()
        logging.basicConfig(filename=tmp_path / "basic")
        logging.getLogger("app").info("once")

    handler = set_up()  # as if an earlier task had imported the module
    try:
        run(say)
    finally:
        logging.getLogger("app").removeHandler(handler)
        handler.close()
    assert [each.getMessage() for each in records] == ["once"]
    assert (tmp_path / "module").read_text() == "once\n"
    assert (tmp_path / "basic").read_text() == "INFO:app:once\n"


def test_output_goes_where_the_task_has_redirected_it(run, records, capsys):
    run(lambda job: print("hello", job.payload))
    assert capsys.readouterr().out == "hello {}\n"
