"""Nothing in the TASKS setting is ignored without a word, and tests need no migrations."""

from __future__ import annotations

import io
import os
import re
import shlex
import subprocess
import sys
from dataclasses import asdict, fields
from datetime import timedelta
from importlib import import_module
from inspect import signature
from pathlib import Path

import pytest
from psycopg.conninfo import conninfo_to_dict

from pgbaton import Client, IncompatibleServer, QueueInfo
from pgbaton.install import installed

pytestmark = pytest.mark.slow

BACKEND = "pgbaton.django.tasks.PgbatonBackend"
EVERY_OPTION = {
    "policy": "fifo",
    "on_exhausted": "continue",
    "max_attempts": 1,
    "retry_delay": timedelta(seconds=1.5),
    "retry_backoff": False,
    "retry_delay_max": "2h 30min",
    "backoff_schedule": ("5", timedelta(days=2)),
    "lease": "90",
    "retention": "1 year",
    "dead_letter_retention": "1 mon",
    "max_lanes": 7,
    "longest_wait": "1 year 2 days 3.5 s",
    "max_lost_leases": 4,
    "description": 'Ann\'s "queue"\n`id` $HOME \\ é',
}


@pytest.fixture
def other(site):
    """Makes a database Django's alias `other`."""
    from django.db import connections

    def connect(dsn, **more):
        given = {**connections["default"].settings_dict, **more}
        connections.settings["other"] = given | {"NAME": conninfo_to_dict(dsn)["dbname"]}
        return connections["other"]

    yield connect
    connections["other"].close()
    del connections["other"], connections.settings["other"]


@pytest.fixture
def ours(dsn, other):
    """A client of the database `other`, which has the queue `default`."""
    import_module("shop.tasks")  # a worker imports them, and they need the site's own QUEUES
    other(dsn)
    with Client(dsn) as client:
        client.create_queue("default")
        yield client


def backend(queues=None, *, names=("default",), **options):
    options |= {"database": "other", "queues": queues or {}}
    return {"BACKEND": BACKEND, "QUEUES": list(names), "OPTIONS": options}


def said(command, *arguments, **backends):
    """What a command writes to its own stderr."""
    from django.core.management import call_command
    from django.test import override_settings

    with override_settings(TASKS=backends):
        call_command(command, *arguments, stdout=io.StringIO(), stderr=(stderr := io.StringIO()))
    return stderr.getvalue()


def checked(**backends):
    """At the strictest level, where any other message would make the command fail."""
    return said("check", "--database=other", "--fail-level=DEBUG", **backends)


def commands_in(text):
    return re.findall(r"run: (python manage\.py .*)", text)


def project(folder, dsn, test=None, **settings):
    """Writes a project, and returns a function that runs a shell command in it."""
    options = conninfo_to_dict(dsn)
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": options.pop("dbname")}
    settings = {
        "INSTALLED_APPS": ["pgbaton.django"],
        "DATABASES": {"default": database | {"OPTIONS": options, "TEST": test or {}}},
        "TASKS": {"default": {"BACKEND": BACKEND}},
        **settings,
    }
    lines = ["import datetime", *(f"{name} = {value!r}" for name, value in settings.items())]
    (folder / "live.py").write_text("\n".join(lines), "utf-8")
    (folder / "manage.py").write_text(
        "from django.core.management import execute_from_command_line as run; run()"
    )
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    return lambda command: subprocess.run(
        ["sh", "-c", command],
        cwd=folder,
        env=os.environ | {"PATH": path},
        capture_output=True,
        text=True,
    )


def test_every_option_of_a_queue_is_compared(site):
    from pgbaton.django._ignored import OPTIONS

    taken = signature(Client.create_queue).parameters.keys() - {"self", "queue"}
    assert taken == set(OPTIONS) - {"fifo_mode", "tenant_mode"} == EVERY_OPTION.keys()
    assert taken <= {field.name for field in fields(QueueInfo)}


def test_the_commands_that_migrate_prints_apply_the_settings(dsn, tmp_path):
    options = {"queues": {"default": EVERY_OPTION}}
    run = project(tmp_path, dsn, TASKS={"default": {"BACKEND": BACKEND, "OPTIONS": options}})
    with Client(dsn) as client:
        client.create_queue("default")
        client.set_fifo_mode("default", False)
        client.enqueue_job("default", singleton_key="k")  # must not prevent the new policy
        before = client.list_queues()
        migrated = run("python manage.py migrate --settings live")
        assert migrated.returncode == 0, migrated.stderr
        assert client.list_queues() == before
        commands = commands_in(migrated.stderr)
        assert len(commands) == 2  # the check at its start and its end say it only once
        assert run("python manage.py migrate --check --settings live").returncode == 0
        applied = run(" && ".join(commands))
        assert applied.returncode == 0, applied.stderr
        client.create_queue("new", **EVERY_OPTION)
        changed, new = map(asdict, client.list_queues())
    assert all(changed[option] == new[option] for option in EVERY_OPTION)


@pytest.mark.parametrize("enabled", [True, False])
@pytest.mark.parametrize("mode", ["fifo_mode", "tenant_mode"])
def test_a_mode_is_set_for_a_new_queue_and_compared_for_an_old_one(ours, mode, enabled):
    names = ("default", "new")
    default = backend({name: {mode: enabled} for name in names}, names=names)
    said("migrate", "pgbaton", "--database=other", default=default)
    text = checked(default=default)
    assert "'new'" not in text
    assert f'client("other").set_{mode}("default", enabled={enabled})' in text
    getattr(ours, f"set_{mode}")("default", enabled)
    assert checked(default=default) == ""


def test_each_place_names_the_difference(ours, capsys, caplog):
    default = backend({"default": {"max_attempts": 1, "lease": "5 min"}})
    assert checked(default=backend()) == ""
    said("migrate", "pgbaton", "--database=other", default=default)
    said("pgbaton_worker", "--burst", default=default)
    for text in (capsys.readouterr().err, caplog.text, checked(default=default)):
        assert "'default' has max_attempts=20 in the database, but max_attempts=1 in TASKS" in text
        assert 'client("other").update_queue("default", max_attempts=1)' in text
    assert said("check", default=default) == ""
    assert ours.list_queues()[0].max_attempts == 20


@pytest.mark.parametrize(
    ("created", "wanted"),
    [
        (EVERY_OPTION, EVERY_OPTION),
        (EVERY_OPTION, {"lease": timedelta(minutes=1.5), "retry_delay": "1500 ms"}),
        (EVERY_OPTION, {"backoff_schedule": [timedelta(seconds=5), "48 hours"]}),
        (EVERY_OPTION, {"lease": None, "retention": "12 months", "retry_backoff": 0}),
        ({"max_attempts": None}, {"max_attempts": None, "description": None}),
    ],
)
def test_equal_options_are_not_reported(ours, created, wanted):
    ours.create_queue("q", **created)
    assert checked(default=backend({"q": wanted}, names=["q"])) == ""


@pytest.mark.parametrize(
    ("before", "after", "when"),
    [("fifo", "standard", "no job waits"), ("short", "fifo", "no live jobs")],
)
def test_the_command_for_a_policy(ours, before, after, when):
    ours.update_queue("default", policy=before)
    default = backend({"default": {"policy": after}})
    text = checked(default=default)
    assert when in text
    [command] = commands_in(text)
    exec(shlex.split(command)[-1], {})  # noqa: S102
    assert ours.list_queues()[0].policy == after
    assert checked(default=default) == ""


def test_options_that_no_command_can_apply(ours):
    ours.update_queue("default", **EVERY_OPTION)
    unset = ("max_attempts", "backoff_schedule", "dead_letter_retention", "description")
    invalid = {"lease": 30, "retention": "soon", "policy": "lifo", "max_lanes": "7"}
    options = dict.fromkeys(unset) | invalid | {"retry_backoff": True}
    text = checked(default=backend({"default": options}))
    assert all(f"but {option}=None in TASKS" in text for option in unset)
    assert text.count("cannot be set to None") == len(unset)
    assert all(f"has an invalid {option} " in text for option in invalid)
    [command] = commands_in(text)
    assert '("default", retry_backoff=True)' in command


@pytest.mark.parametrize(
    ("default", "expected"),
    [
        (backend({"default": {"max_running": 5}}), "unknown option 'max_running'"),
        (backend({"default": 5}), "the options of queue 'default' are ignored"),
        (backend(["default"]), "'queues' is ignored"),
        (backend({"defualt": {"max_attempts": 1}}), "'queues' has 'defualt'"),
        (backend(worker_options={"queue_capacity": {"male": 1}}), "'queue_capacity' has 'male'"),
        (backend() | {"worker_options": {}}, "'worker_options' is ignored"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_settings_without_effect_are_named(ours, default, expected):
    assert expected in checked(default=default)


def test_a_link_without_the_admin_is_named(ours):
    from django.test import override_settings

    assert checked(default=backend(page="/jobs")) == ""
    with override_settings(INSTALLED_APPS=["pgbaton.django"]):
        text = said("check", "--database=other", "--tag=database", default=backend(page="/jobs"))
    assert "'page' is ignored" in text


def test_two_backends_that_share_a_queue(ours):
    first, second = (backend({"q": {"max_attempts": n}}, names=["q"]) for n in (3, 4))
    said("migrate", "pgbaton", "--database=other", default=first, plain=backend(names=["q"]))
    assert ours.list_queues()[1].max_attempts == 3
    assert "replace those of an earlier backend" in checked(default=second, later=first)


def test_a_worker_that_creates_a_queue_says_that_it_ignores_the_options(ours, caplog):
    default = backend({"q": {"max_attempts": 1}}, names=["q"])
    assert checked(default=default) == ""  # migrate will create it
    said("pgbaton_worker", "--burst", "--create-queues", default=default)
    assert "create_queues ignores its options" in caplog.text


def test_the_messages_can_be_silenced(ours, caplog):
    from django.test import override_settings

    default = backend({"default": {"max_attempts": 1}})
    with override_settings(SILENCED_SYSTEM_CHECKS=["pgbaton.I001"]):
        said("pgbaton_worker", "--burst", default=default)
        assert "max_attempts" not in checked(default=default) + caplog.text


def test_a_role_that_may_not_list_queues_still_works(ours, caplog):
    from django.db import connections

    connections["other"].settings_dict["OPTIONS"] = {"assume_role": "pgbaton_worker"}
    default = backend({"default": {"max_attempts": 1}})
    said("pgbaton_worker", "--burst", default=default)
    assert "max_attempts" not in checked(default=default) + caplog.text


# Without migrations ------------------------------------------------------------------------------

TESTS = """
from django.test import TestCase
from pgbaton.django.tasks import task
from pgbaton.django.testing import run_tasks

@task
def welcome():
    pass

class SignUp(TestCase):
    def test_a_user_is_welcomed(self):
        welcome.enqueue()
        assert len(run_tasks().completed) == 1
"""
DJANGO = "python manage.py test test_it --settings live --noinput"
PYTEST = "python -m pytest -q --ds live --nomigrations -p no:cacheprovider -p no:asyncio"


@pytest.mark.parametrize(
    ("command", "settings"),
    [
        (DJANGO, {"test": {"MIGRATE": False}}),
        (DJANGO, {"MIGRATION_MODULES": {"pgbaton": None}, "test": {"NAME": "ci_{}"}}),
        (PYTEST, {}),
    ],
    ids=["MIGRATE", "MIGRATION_MODULES", "nomigrations"],
)
def test_tests_without_migrations_can_enqueue(empty_dsn, tmp_path, command, settings):
    if name := settings.get("test", {}).get("NAME"):
        settings = settings | {"test": {"NAME": name.format(os.getpid())}}
    (tmp_path / "test_it.py").write_text(TESTS)
    done = project(tmp_path, empty_dsn, **settings)(f"unset PYTEST_XDIST_WORKER; {command}")
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.search("Ran 1 test|1 passed", done.stdout + done.stderr)


def test_a_faked_migration_installs_nothing(other, empty_dsn):
    connection = other(empty_dsn, TEST={"NAME": conninfo_to_dict(empty_dsn)["dbname"]})
    for _ in range(2):
        said("migrate", "--fake", "--database=other", "pgbaton", default=backend())
    assert installed(connection.connection) is None


def test_outside_tests_no_migrations_means_no_installation(other, empty_dsn):
    from django.test import override_settings

    from pgbaton.django import client

    other(empty_dsn, TEST={"NAME": "another"})
    with override_settings(MIGRATION_MODULES={"pgbaton": None, "shop": None}):
        said("migrate", "--database=other", "contenttypes", default=backend())
        with pytest.raises(IncompatibleServer, match=r"MIGRATION_MODULES .* pgbaton install"):
            client("other").enqueue_job("default")
    with pytest.raises(IncompatibleServer, match=r"run manage\.py migrate --database other$"):
        client("other").enqueue_job("default")


EARLY = """
from django.db import migrations
from pgbaton.django import client

class Migration(migrations.Migration):
    operations = [migrations.RunPython(lambda *_: client().enqueue_job("default"))]
"""


def test_a_migration_is_told_which_dependency_it_lacks(empty_dsn, tmp_path):
    (folder := tmp_path / "early" / "migrations").mkdir(parents=True)
    (folder / "__init__.py").touch()
    (folder / "0001_seed.py").write_text(EARLY)
    run = project(tmp_path, empty_dsn, INSTALLED_APPS=["early", "pgbaton.django"])
    failed = run("python manage.py migrate --settings live")
    [dependency] = re.findall(r"add (.*) to the dependencies of this migration", failed.stderr)
    (folder / "0001_seed.py").write_text(f"{EARLY}    dependencies = [{dependency}]\n")
    assert run("python manage.py migrate --settings live").returncode == 0
