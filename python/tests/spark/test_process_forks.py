"""How worker processes start and end, and where their logs go. These tests need no JVM."""

import logging
import logging.handlers
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import traceback
from datetime import timedelta
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest
from drivers import until
from test_process_tasks import call, client, end_spark_worker, logged  # noqa: F401

from pgbaton._runtime.logs.setup import LogSetup
from pgbaton.spark._work.child import fork_server
from pgbaton.spark._work.shared import shipping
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
    end_spark_worker()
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


def test_a_long_timer_holds_up_nothing(run, tmp_path, caplog):
    def start_timer(job):
        (timer := threading.Timer(3000, int)).daemon = False
        timer.start()
        import_module("atexit").register((tmp_path / "flushed").touch)
        return os.getpid()

    assert not is_running(run(start_timer, shutdown_timeout=timedelta(seconds=2000)))
    assert (tmp_path / "flushed").exists()
    assert not logged(caplog, "threads")


def test_a_thread_with_work_left_is_waited_for(run, tmp_path, caplog):
    def upload(job):
        (timer := threading.Timer(4, (tmp_path / "uploaded").touch)).daemon = False
        timer.start()

    run(upload, max_jobs=2)
    assert (tmp_path / "uploaded").exists()
    assert not logged(caplog, "threads")


def test_a_thread_that_goes_on_gives_the_slot_back_and_keeps_its_process(run, tmp_path, caplog):
    def renew():
        while not (tmp_path / "end").exists():
            time.sleep(0.05)
        (tmp_path / "ended").touch()

    def start(job):
        threading.Thread(target=renew, name="renewal", daemon=False).start()
        return os.getpid()

    assert is_running(run(start, shutdown_timeout=timedelta(seconds=1)))
    assert logged(caplog, "threads outlive their worker: 'renewal'")
    (tmp_path / "end").touch()
    until((tmp_path / "ended").exists)


def test_programs_stay_for_later_tasks_do_not_pile_up_and_end_with_spark(run):
    def start_helper(job):
        return subprocess.Popen(["sh", "-c", "trap '' TERM; exec sleep 600"]).pid

    shared = run(start_helper)
    assert run(lambda job: psutil.Process(shared).status()) == psutil.STATUS_SLEEPING
    own = run(start_helper)
    until(lambda: not is_running(shared))
    assert is_running(own)
    end_fork_server()
    until(lambda: not is_running(own))


def test_programs_do_not_pile_up_while_workers_follow_each_other_quickly(monkeypatch):
    def send(group, number):
        if number == signal.SIGTERM:
            running.remove(group)
        return group in running

    now, running, programs = 0, set(), fork_server.Programs()
    monkeypatch.setattr(fork_server, "_signal", send)
    monkeypatch.setattr(fork_server, "time", SimpleNamespace(monotonic=lambda: now))
    for now in range(100):
        running.add(now)
        programs.adopt(now)
        programs.step(ends_all=False)
    assert running == {96, 97, 98, 99}


def test_a_program_outlives_its_python_worker_and_other_programs_but_not_the_daemon(
    run, monkeypatch
):
    def start(seconds):
        return run(lambda job: subprocess.Popen(["sleep", seconds]).pid)

    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as daemon:
        monkeypatch.setattr(TaskState, "capture", lambda _: TaskState({}, "", daemon=daemon.pid))
        proxy, leaked = start("600"), start("601")
        last = start("601")
        (server := forks._servers.pop()).requests.close()
        until(lambda: not is_running(leaked))
        assert [is_running(proxy), is_running(last), server.process.poll()] == [True, True, None]
        daemon.kill()  # and is a zombie until the block ends
        until(lambda: not (is_running(proxy) or is_running(last)))
        server.process.wait()


def test_programs_with_ever_new_arguments_do_not_pile_up(monkeypatch):
    def send(group, number):
        if number == signal.SIGTERM:
            del running[group]
        return group in running

    now, running = 0, {}
    programs = fork_server.Programs(lambda: running)
    monkeypatch.setattr(fork_server, "_signal", send)
    monkeypatch.setattr(fork_server, "time", SimpleNamespace(monotonic=lambda: now))
    for now in range(0, 200, 10):
        programs.step(ends_all=False)
        running[now] = {f"browser --port {now}"}
        programs.adopt(now)
    assert list(running) == [0, 10, 20, 180, 190]


@pytest.mark.parametrize("is_orphan", [False, True])
def test_the_daemon_is_the_parent_unless_that_has_adopted_the_task(monkeypatch, is_orphan):
    monkeypatch.setattr(os, "getpgid", lambda pid: os.getpgrp() + is_orphan)
    assert shipping._daemon() == (0 if is_orphan else os.getppid())


@pytest.mark.parametrize("is_kept", [False, True], ids=["new process", "kept process"])
@pytest.mark.sample(1)
def test_workers_follow_a_working_folder_that_is_deleted(run, tmp_path, monkeypatch, is_kept):
    def read(job):
        if is_kept and not hasattr(sys, "marks"):
            sys.marks = threading.Thread(target=wait_for_end, daemon=False).start()
        return os.getpid(), Path("model").exists() and Path("model").read_text(), str(Path.cwd())

    def wait_for_end():
        while not (tmp_path / "end").exists():
            time.sleep(0.05)

    def run_with(model):
        shutil.rmtree(folder)
        if model:
            folder.mkdir()
            (folder / "model").write_text(model)
        return run(read, shutdown_timeout=timedelta(seconds=1))

    (folder := tmp_path / "session").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYTHONPATH", "relative")
    monkeypatch.setattr(TaskState, "capture", lambda _: TaskState({}, str(folder)))
    try:
        results = [run_with(model) for model in ("first", "second", False)]
    finally:
        (tmp_path / "end").touch()
    pids, models, folders = zip(*results, strict=True)
    assert (models, folders) == (("first", "second", False), (str(folder), str(folder), "/"))
    assert len(set(pids)) == (1 if is_kept else 3)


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
