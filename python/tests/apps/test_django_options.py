"""Each option means the same with the plain decorator and with Django's, in a real worker."""

import importlib
import inspect
import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import FrozenInstanceError, fields
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import patch

import psycopg
import pytest
from workers import PATIENCE, wait_for_state, wait_until

import pgbaton
from pgbaton import Client, JobOptions
from pgbaton.testing import clean

HERE = Path(__file__).parent
HOUR = timedelta(hours=1)
NOT_IN_DJANGO = {
    "queue": "Django calls it queue_name",
    "key": "singleton_key takes the function",
    "run_at": "Django calls it run_after",
    "name": "Django's name of a task is its dotted path",
    "aliases": "a path that still imports the task is an alias",
    "codec": "Django's arguments and results are JSON",
}
COMMANDS = {
    "manage": ["-m", "django", "pgbaton_worker"],
    "run": ["-m", "pgbaton.cli", "worker", "run", "site_worker:worker"],
}
# As in most projects, the app's `ready` imports the tasks, whose module imports models.
FILES = {
    "workshop/__init__.py": "",
    "workshop/apps.py": """
import os
from django.apps import AppConfig

class Workshop(AppConfig):
    name = "workshop"

    def ready(self):
        if os.path.exists("broken"):
            raise OSError("the app is broken")
        from django_cases import query
        from plain_cases import query
""",
    "workshop/tasks.py": """
import json, os
import plain_cases
from django.dispatch import receiver
from django.tasks.signals import task_finished, task_started

@receiver([task_started, task_finished])
def note(task_result, **_):
    with open(f"signals-{task_result.id}", "a") as file:
        print(task_result.status, *(error.traceback for error in task_result.errors), file=file)

def prepare(worker):
    worker.add(plain_cases)
""",
    "site_worker.py": """
import django
from django.conf import settings
settings.DATABASES["default"]["NAME"] = settings.TEST_DATABASE  # as a test runner does
django.setup()
from pgbaton.django.worker import make_worker
worker = make_worker()
""",
}
slow = pytest.mark.slow


def test_django_takes_each_option_of_a_plain_task(site):
    from shop.tasks import add

    from pgbaton.django.tasks import PgbatonTask, task

    def names(function):
        named = inspect.signature(function).parameters.keys() - {"self", "options"}
        return named | JobOptions.__annotations__.keys()

    defaults = {one.name: one.default for one in fields(PgbatonTask)}
    assert names(pgbaton.task) - defaults.keys() == NOT_IN_DJANGO.keys()
    made = task(**{name: defaults[name] for name in names(pgbaton.task) & defaults.keys()})(
        add.func
    )
    assert made.using(**dict.fromkeys(names(pgbaton.Task.using) & defaults.keys())) == made


def test_the_options_of_a_worker_are_those_of_a_task():
    from pgbaton.tasks._options import HANDLER_DEFAULTS

    parameters = inspect.signature(pgbaton.Worker.handler).parameters.values()
    assert {p.name: p.default for p in parameters if p.kind is p.KEYWORD_ONLY} == HANDLER_DEFAULTS


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"retries": 3}, "there is no option 'retries'"),
        ({"retry_delay": 5}, "retry_delay: 5 is not a duration"),
        ({"after": "17"}, "after: a str is one value"),
        ({"after": [object()]}, "pass result.id"),
        ({"headers": lambda user: {}}, "the headers of add is made of"),
    ],
)
def test_a_wrong_option_is_refused_at_once(site, options, message):
    from shop.tasks import add

    from pgbaton.django.tasks import task

    with pytest.raises(TypeError, match=message):
        task(**options)(add.func)
    with pytest.raises(TypeError, match=message):
        add.using(**options)


def test_a_rule_that_no_process_can_load_is_refused_at_once(site):
    """Otherwise it would keep the whole worker from starting."""
    from shop.tasks import add

    from pgbaton.django.tasks import task

    with pytest.raises(TypeError, match="rules must be module-level functions"):
        task(process=True, rules={KeyError: lambda error: pgbaton.Fail()})(add.func)


def test_options_that_contradict_their_place_are_refused(site):
    from shop.tasks import add

    from pgbaton.django.tasks import task

    with pytest.raises(TypeError, match="pass it to the decorator"):
        add.using(process=True)
    with pytest.raises(ValueError, match="memory_limit needs process"):
        task(memory_limit=2**30)(add.func)
    with pytest.raises(TypeError, match="either run_after or delay"):
        add.using(delay=HOUR, run_after=datetime.now(UTC))
    with pytest.raises(ValueError, match="not the id of a task of this backend"):
        add.using(after=["x1"]).job(1)


def test_run_after_and_delay_replace_each_other(site):
    from shop.tasks import add

    at = datetime(2100, 1, 1, tzinfo=UTC)
    job = add.using(delay=HOUR).using(run_after=at).job(1)
    assert (job["run_at"], job.get("delay")) == (at, None)
    job = add.using(run_after=at).using(delay=HOUR).job(1)
    assert (job["run_at"], job["delay"]) == (None, HOUR)


def test_another_backend_ignores_the_options(site):
    from django.tasks import Task
    from django.test import override_settings
    from shop.tasks import add

    package = Task.__module__.removesuffix(".base")
    backend = {"BACKEND": f"{package}.backends.immediate.ImmediateBackend"}
    with override_settings(TASKS={"default": backend}):
        first = add.enqueue(1)
        second = add.using(after=[first.id], retry_delay=HOUR, headers=lambda: 1 / 0).enqueue(2)
    assert second.return_value == 3


def test_a_test_can_patch_the_methods_but_not_the_options(shop):
    from shop.tasks import add, remind

    for task in (add, remind):
        for method in ("enqueue", "aenqueue", "using"):
            with patch.object(task, method) as mock:
                assert getattr(task, method) is mock
        for name in ("priority", "process", "misspelled"):
            with pytest.raises(FrozenInstanceError):
                setattr(task, name, 1)
    with patch("shop.tasks.add.enqueue", autospec=True) as mock:
        add.enqueue(1)
    add.enqueue(2)
    mock.assert_called_once_with(1)
    assert shop.execute("select payload -> 'args' from pgbaton.jobs").fetchall() == [([2],)]


def test_a_process_task_that_the_worker_did_not_find_does_not_run_in_a_thread(
    shop, tmp_path, monkeypatch
):
    from pgbaton.django._options import DECLARED
    from pgbaton.django.worker import make_worker

    source = "from pgbaton.django.tasks import task\n@task(process=True)\ndef convert(): pass"
    (tmp_path / "hidden_tasks.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    client, call = Client(connection=shop), {"args": [], "kwargs": {}}
    job_id = client.enqueue_job("default", call, job_type="hidden_tasks.convert", max_attempts=1)
    assert make_worker().run(burst=True).failed == 1
    del DECLARED["hidden_tasks.convert"]
    assert "has process, which a worker must know" in client.get_job(job_id).error_message


@pytest.fixture(scope="class")
def project(site, tmp_path_factory):
    """The folder of a project on the site's database. This process can import its tasks."""
    from django.conf import settings
    from django.db import connection

    from pgbaton.django._options import DECLARED

    folder = tmp_path_factory.mktemp("project")
    (folder / "workshop").mkdir()
    backend = {**settings.TASKS["default"], "OPTIONS": {"worker": "workshop.tasks.prepare"}}
    values = {
        "SECRET_KEY": "of tests",
        "DEFAULT_AUTO_FIELD": settings.DEFAULT_AUTO_FIELD,
        "INSTALLED_APPS": ["pgbaton.django", "shop", "workshop"],
        "DATABASES": settings.DATABASES,
        "TEST_DATABASE": settings.DATABASES["default"]["NAME"],
        "TASKS": {"default": backend},
    }
    source = "".join(f"{name} = {value!r}\n" for name, value in values.items())
    source += "import sys\nif 'run' in sys.argv: DATABASES['default']['NAME'] = 'missing'\n"
    for name, text in {**FILES, "site_settings.py": source}.items():
        (folder / name).write_text(text)
    for name in ("django_cases", "plain_cases"):
        shutil.copy(HERE / "option_cases.py", folder / f"{name}.py")
    with patch.object(sys, "path", [str(folder), *sys.path]), patch.dict(DECLARED):
        yield folder
    for name in ("django_cases", "plain_cases"):
        sys.modules.pop(name, None)
    connection.close()
    with psycopg.connect(site, autocommit=True) as other:
        clean(other)


@contextmanager
def started(folder, command):
    """A worker in its own process. It logs to the file `log`."""
    environment = {name: text for name, text in os.environ.items() if name != "PGBATON_DSN"}
    environment["DJANGO_SETTINGS_MODULE"] = "site_settings"
    environment["PYTHONPATH"] = os.pathsep.join([str(HERE), str(Path(pgbaton.__file__).parents[1])])
    with (folder / "log").open("w") as log:
        process = subprocess.Popen(
            [sys.executable, *COMMANDS[command]],
            cwd=folder,
            env=environment,
            stdout=log,
            stderr=log,
        )
    try:
        yield process
    finally:
        process.terminate()
        process.wait(PATIENCE)
    assert process.returncode == 0, (folder / "log").read_text()


class Cases:
    """The tasks of one decorator, with the same calls for both."""

    def __init__(self, decorator, client, folder):
        self.module = importlib.import_module(f"{decorator}_cases")
        self.is_django, self.client, self.folder = decorator == "django", client, folder

    def enqueue(self, name, *args, **options):
        task = getattr(self.module, name).using(**options)
        return int(task.enqueue(*args).id) if self.is_django else task.enqueue(self.client, *args)

    def ended(self, job_id):
        wait_for_state(self.client, job_id, "completed", "failed", "stopped")
        return self.client.get_job(job_id)

    def run(self, name, *args, **options):
        return self.ended(self.enqueue(name, *args, **options))

    def retrying(self, job_id):
        wait_until(lambda: self.client.get_job(job_id).error_message)
        return self.client.get_job(job_id)

    def logged(self, job_id, text):
        def find():
            lines = (self.folder / "log").read_text().splitlines()
            return next((one for one in lines if f"job {job_id} " in one and text in one), None)

        return wait_until(find)


@pytest.fixture(params=["plain", "django"])
def cases(request, site, project):
    with Client(site) as client:
        yield Cases(request.param, client, project)


@slow
class TestJobOptions:
    @pytest.fixture(scope="class", autouse=True)
    @staticmethod
    def worker(project):
        with started(project, "manage"):
            yield

    def test_headers(self, cases):
        assert cases.run("headers", headers={"a": "b"}).result == {"a": "b"}
        made = cases.run("headers", 7, headers=lambda order_id: {"order": str(order_id)})
        assert made.result == {"order": "7"}

    def test_headers_carry_the_context_of_each_enqueue(self, cases):
        assert not cases.run("in_request").result
        token = cases.module.REQUEST_ID.set("r1")
        assert cases.run("in_request").result == {"request": "r1 5"}
        assert cases.run("in_request", headers={"a": "b"}).result == {"a": "b"}
        cases.module.REQUEST_ID.reset(token)
        with pytest.raises(pgbaton.BadArguments, match="'user' in the headers of headers"):
            cases.enqueue("headers", headers=lambda: {"user": 5})

    def test_after_and_on_failed(self, cases):
        parent = cases.enqueue("headers", delay=HOUR)
        ids = (str(one) if cases.is_django else one for one in [parent])
        child = cases.enqueue("headers", after=ids, on_failed="run")
        cases.run("headers")
        assert [cases.client.get_job(one).attempt for one in (parent, child)] == [0, 0]
        cases.client.cancel_jobs(job_ids=[parent])
        assert cases.ended(child).state == "completed"

    def test_delay(self, cases):
        job = cases.client.get_job(cases.enqueue("headers", delay=HOUR))
        assert round((job.run_at - job.created_at) / HOUR) == 1

    @pytest.mark.parametrize(
        "options",
        [{"retry_delay": 5 * HOUR, "retry_backoff": False}, {"backoff_schedule": [5 * HOUR]}],
    )
    def test_retry_delays(self, cases, options):
        job = cases.retrying(cases.enqueue("fail", **options))
        assert (job.attempt, round((job.run_at - job.created_at) / HOUR)) == (1, 5)

    def test_max_attempts(self, cases):
        job = cases.run("fail", max_attempts=2, retry_delay=timedelta(0), retry_backoff=False)
        assert (job.state, job.attempt) == ("failed", 2)

    def test_debounce_and_max_wait(self, cases):
        options = {"dedup_id": cases.module.__name__, "on_duplicate": "replace", "debounce": HOUR}
        first = cases.enqueue("headers", 1, **options)
        second = cases.client.get_job(cases.enqueue("headers", 2, max_wait=2 * HOUR, **options))
        assert cases.client.get_job(first).resolution == "replaced"
        assert round((second.run_at - second.created_at) / HOUR) == 1
        with pytest.raises(psycopg.errors.InvalidParameterValue, match="max_wait of"):
            cases.enqueue("headers", max_wait=HOUR / 2, **options)

    def test_keys_if_undelivered(self, cases):
        path = ["undelivered", cases.module.__name__]
        job = cases.run("ruled", keys_if_undelivered=[path])
        assert cases.client.kv_get(path) == job.payload

    def test_keys_tags_and_tenants(self, cases):
        job = cases.run("headers", singleton_key=7, tags=["a"], tenant="acme")
        assert (job.singleton_key, job.tenant, "a" in job.tags) == ("7", "acme", True)

    def test_expires_at(self, cases):
        job_id = cases.enqueue("hopeless", expires_at=datetime.now(UTC) + 3 * HOUR)
        assert cases.retrying(job_id).resolution is None

    def test_expire_early(self, cases):
        job_id = cases.enqueue("hopeless")
        wait_until(lambda: cases.client.get_job(job_id).resolution == "expired")
        assert cases.client.get_job(job_id).attempt == 1

    def test_schedule(self, cases):
        name = "default/" + ("django_cases.monthly" if cases.is_django else "monthly")
        [found] = wait_until(lambda: [s for s in cases.client.list_schedules() if s.name == name])
        assert (found.next_run_at.astimezone(UTC) + 24 * HOUR).day == 1


@slow
class TestHandlerOptions:
    @pytest.fixture(scope="class", autouse=True, params=COMMANDS)
    @staticmethod
    def worker(request, project):
        with started(project, request.param) as process:
            yield process

    def test_each_job_of_a_process_has_a_new_connection(self, cases, worker):
        first, second = cases.run("query").result, cases.run("query").result
        assert first["process"] == second["process"] != worker.pid
        assert first["backend"] != second["backend"]

    def test_a_transaction_that_a_process_leaves_open_fails_its_job(self, cases):
        job = cases.run("leave_open")
        assert (job.state, job.attempt) == ("failed", 1)
        assert "open transaction" in job.error_message

    def test_a_crash_and_a_failed_setup_cost_one_attempt_each(self, cases, project):
        assert "exited with code 7" in cases.run("crash").error_message
        (project / "broken").touch()
        try:
            assert "the app is broken" in cases.run("query").error_message
        finally:
            (project / "broken").unlink()
        assert cases.run("query").state == "completed"

    def test_memory_limit(self, cases):
        assert "MemoryError" in cases.run("hoard").error_message

    @pytest.mark.parametrize("name", ["ruled", "ruled_in_process"])
    def test_rules(self, cases, name):
        job = cases.run(name)
        assert (job.state, job.attempt) == ("failed", 1)

    @pytest.mark.parametrize("name", ["wait_async", "wait_in_process"])
    def test_cancellation(self, cases, name, tmp_path):
        job_id = cases.enqueue(name, str(tmp_path / "started"))
        wait_until((tmp_path / "started").exists)
        cases.client.cancel_jobs(job_ids=[job_id])
        assert cases.ended(job_id).state == "stopped"

    @pytest.mark.parametrize(
        ("name", "effect"),
        [
            ("hang_async", "interrupted"),
            ("hang_in_process", "interrupted"),
            ("hang_in_thread", "asked to stop"),
        ],
    )
    def test_timeout(self, cases, name, effect):
        job = cases.run(name)
        assert "ran longer" in job.error_message
        assert f": {effect}" in cases.logged(job.id, "exceeded its timeout")

    def test_a_process_task_has_results_and_signals(self, project):
        from django_cases import query, ruled_in_process

        good, bad = query.enqueue(), ruled_in_process.enqueue()
        for result in (good, bad):
            wait_until(lambda result=result: result.refresh() or result.is_finished)
        assert good.return_value.keys() == {"process", "backend"}
        assert (project / f"signals-{good.id}").read_text() == "RUNNING\nSUCCESSFUL\n"
        assert bad.errors[0].exception_class is KeyError
        signals = project / f"signals-{bad.id}"
        wait_until(lambda: "KeyError" in signals.read_text())
        assert signals.read_text().startswith("RUNNING\nFAILED Traceback")
        assert "in ruled_in_process" in signals.read_text()
