"""Negative controls: planted changes are detected, and only compatible ones can be recorded."""

import copy
import re
from types import ModuleType

import pytest
import typer.main

import pgbaton.metrics
from compatibility import python_surface, record
from compatibility.cli_surface import commands
from compatibility.http_surface import metrics, openapi
from compatibility.sql_surface import sql
from pgbaton.cli import app

pytestmark = pytest.mark.slow


@pytest.fixture
def file(tmp_path):
    return tmp_path / "surface.txt"


def assert_breaks(file, before, after, *messages):
    file.write_text(record.dumps(before))
    for action in (record.check, record.update):
        with pytest.raises(record.BreakingChange) as raised:
            action(file, after)
        for message in messages:
            assert message in str(raised.value)
    assert file.read_text() == record.dumps(before)


def assert_adds(file, before, after):
    file.write_text(record.dumps(before))
    with pytest.raises(record.UnrecordedAddition, match=re.escape(record.COMMAND)):
        record.check(file, after)
    assert record.update(file, after)
    record.check(file, after)
    with pytest.raises(record.BreakingChange):
        record.check(file, before)


def module_of(source):
    module = ModuleType("pgbaton.sample")
    exec(f"import enum, typing\n{source}", vars(module))  # noqa: S102
    return python_surface.modules([module])


@pytest.mark.parametrize(
    ("before", "after", "message"),
    [
        ("def f(): ...", "def g(): ...", "f() was removed"),
        ("def f(a=1): ...", "def f(b=1): ...", "a was removed"),
        ("def f(a, b): ...", "def f(b, a): ...", "#1 a! became #2 a!"),
        ("def f(a): ...", "def f(*, a): ...", "#1 a! became a!"),
        ("def f(a): ...", "def f(a, /): ...", "a was removed"),
        ("def f(a=1): ...", "def f(a): ...", "became #1 a!"),
        ("def f(a=1): ...", "def f(a=2): ...", "became #1 a = 2"),
        ("def f(): ...", "def f(a): ...", "a is new and required"),
        ("def f(): ...", "async def f(): ...", "await is new"),
        ("class C:\n def __enter__(s): ...", "class C: ...", "__enter__() was removed"),
        ("class C:\n def __init__(s): s.a = 1", "class C:\n def __init__(s): ...", "a was removed"),
        ("class C(KeyError): ...", "class C(OSError): ...", "is KeyError was removed"),
        ("class C(enum.Enum): A = 1", "class C(enum.Enum): A = 2", "became A = 2"),
        ("class C(typing.TypedDict): ...", "class C(typing.TypedDict): a: int", "a is new"),
    ],
)
def test_a_python_break_is_refused(file, before, after, message):
    assert_breaks(file, module_of(before), module_of(after), message)


@pytest.mark.parametrize(
    "after",
    ["f(a, *, b, c=1): ...", "f(a=1, *, b): ...", "f(a, b): ...", "f(a, *, b): ...\ndef g(c): ..."],
)
def test_a_python_addition_fails_until_it_is_recorded(file, after):
    assert_adds(file, module_of("def f(a, *, b): ..."), module_of(f"def {after}"))


def test_sql_changes_are_detected(file, conn):
    before = sql(conn)
    conn.execute("create function pgbaton._internal() returns int return 1")
    assert sql(conn) == before
    conn.execute("create function pgbaton.added(a int, b int = 1) returns int return 1")
    assert_adds(file, before, grown := sql(conn))
    breaks = {
        "drop function pgbaton.added": "#1 a! :: integer became #1 a! :: text",
        "create function pgbaton.added(a text, b int = 2) returns int return 1": "integer = 2",
        "create function pgbaton.get_job(a text) returns int return 1": "overloads is new",
        "alter function pgbaton.skip_job rename to skip": "skip_job() was removed",
        "revoke all on function pgbaton.publish from pgbaton_producer": "execute by producer was",
        "alter view pgbaton.jobs rename payload to body": "relation jobs: payload was removed",
        "alter type pgbaton.claimed_job drop attribute tags": "claimed_job: tags was removed",
        "alter type pgbaton.job_state rename value 'failed' to 'dead'": "failed was removed",
    }
    conn.execute(";".join(breaks))
    assert_breaks(file, grown, sql(conn), *breaks.values())


def test_a_new_column_of_a_public_result_is_refused(file, conn):
    table = "create function pgbaton.listed() returns table ({}) language sql as 'select {}'"
    conn.execute(table.format("a int", "1"))
    conn.execute("create view pgbaton.shown as select 1 as a")
    conn.execute("grant select on pgbaton.shown to pgbaton_monitor")
    before = sql(conn)
    conn.execute("alter type pgbaton.job_state add value 'lost'")
    assert_adds(file, before, sql(conn))
    conn.execute("drop function pgbaton.listed")
    breaks = {
        table.format("a int, b int", "1, 2"): "listed() columns: b is a new column",
        "create or replace view pgbaton.shown as select 1 as a, 2 as b": "shown: b is a new column",
        "alter type pgbaton.job_info add attribute b int": "job_info: b is a new column",
    }
    conn.execute(";".join(breaks))
    assert_breaks(file, before, sql(conn), *breaks.values())


def test_cli_breaks_are_detected(file):
    command = typer.main.get_command(app)
    before = commands("pgbaton", command)
    del command.commands["dlq"].commands["list"]
    options = {p.opts[0]: p for p in command.commands["audit"].params}
    options["--json"].opts = ["--as-json"]
    options["--limit"].default = 7
    messages = ["dlq list was removed", "--json was removed", "became --limit = 7"]
    assert_breaks(file, before, commands("pgbaton", command), *messages)


def test_a_new_required_json_member_breaks_requests_only(file):
    def surface(request, response):
        def body(name):
            schema = {"$ref": f"#/components/schemas/{name}"}
            return {"content": {"application/json": {"schema": schema}}}

        operation = {"requestBody": body("In"), "responses": {"200": body("Out")}}
        components = {"schemas": {"In": request, "Out": response}}
        return openapi({"paths": {"/jobs": {"post": operation}}, "components": components})

    old = {"type": "object", "properties": {"id": {"type": "string"}}}
    new = copy.deepcopy(old) | {"required": ["key"]}
    new["properties"]["key"] = {"type": "string"}
    assert_adds(file, surface(old, old), surface(old, new))
    assert_breaks(file, surface(old, old), surface(new, old), "key is new and required")
    new["properties"]["id"] = {"type": "integer"}
    assert_breaks(file, surface(old, old), surface(old, new), "became id :: integer")


def test_a_lost_metric_series_is_detected(dsn, monkeypatch):
    monkeypatch.setattr(pgbaton.metrics, "FINAL_STATES", ["completed"])
    with pytest.raises(record.BreakingChange, match="jobs_ended: state=failed was removed"):
        record.check(record.RECORDED / "metrics.txt", metrics(dsn))


def test_a_renamed_spark_option_is_detected(tmp_path, monkeypatch):
    source = (python_surface.PACKAGE / "spark/_options.py").read_text()
    (tmp_path / "spark").mkdir()
    (tmp_path / "spark/_options.py").write_text(source.replace('"run_id"', '"run"'))
    monkeypatch.setattr(python_surface, "PACKAGE", tmp_path)
    with pytest.raises(record.BreakingChange, match="write: run_id was removed"):
        record.check(record.RECORDED / "spark_options.txt", python_surface.spark_options())
