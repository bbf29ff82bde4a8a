"""The client and the functions in the database are one contract, on every major that is here."""

from __future__ import annotations

import inspect
import re
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

import contract_calls
import psycopg
import pytest
from contract_calls import public_names
from psycopg import sql
from psycopg.conninfo import make_conninfo

from pgbaton import (
    DEFAULT,
    AsyncClient,
    Client,
)
from pgbaton._client import calls as _calls
from pgbaton.embedded import Bindir, default_bindir, find_bindirs, temporary_server
from pgbaton.install import install, version

SIGNATURES = """
    select p.proname, p.proargnames[:p.pronargs], p.pronargs - p.pronargdefaults,
        pg_get_function_arguments(p.oid)
    from pg_catalog.pg_proc as p
    where p.pronamespace = 'pgbaton'::regnamespace
"""
ONLY_IN_PYTHON = {
    **{name: ["tenant"] for name in ("enqueue_job", "enqueue_batch", "publish")},
    "find_jobs": ["max_calls"],
    "act_on_jobs": ["max_calls", "on_progress"],
}
OTHER_MAJORS = {b.major: b for b in find_bindirs() if b.major != default_bindir().major}


@dataclass(frozen=True)
class Function:
    parameters: list[str]
    required: list[str]
    defaults: dict[str, str]


def major_name(bindir: Bindir | None) -> str:
    return f"pg{bindir.major}" if bindir else "default"


@pytest.fixture(
    scope="module",
    params=[None, *(pytest.param(b, marks=pytest.mark.slow) for b in OTHER_MAJORS.values())],
    ids=major_name,
)
def server(request: pytest.FixtureRequest) -> Iterator[str]:
    bindir: Bindir | None = request.param
    if bindir is None:
        yield request.getfixturevalue("server_dsn")
    else:
        with temporary_server(bindir) as other:
            yield other.dsn()


@pytest.fixture(scope="module")
def database(server: str) -> Iterator[str]:
    name = f"pgbaton_contract_{uuid.uuid4().hex[:8]}"
    with psycopg.connect(server, autocommit=True) as admin:
        admin.execute(sql.SQL("create database {}").format(sql.Identifier(name)))
        dsn = make_conninfo(server, dbname=name)
        install(dsn)
        yield dsn
        admin.execute(sql.SQL("drop database {}").format(sql.Identifier(name)))


@pytest.fixture(scope="module")
def functions(database: str) -> dict[str, Function]:
    """The public functions as the database has them."""
    with psycopg.connect(database) as conn:
        rows = conn.execute(SIGNATURES).fetchall()
    return {
        name: Function(names or [], (names or [])[:required], default_texts(arguments))
        for name, names, required, arguments in rows
        if name in public_names()
    }


def default_texts(arguments: str) -> dict[str, str]:
    """Defaults that are not null, as text: {'priority': '100', 'lease': '00:05:00', ...}."""
    found = re.findall(r"(\w+) [^,]*? DEFAULT (?:'([^']*)'::|(\w+))", arguments)
    return {name: quoted or bare for name, quoted, bare in found if bare != "NULL"}


def methods() -> dict[str, Callable[..., Any]]:
    public = {name: value for name, value in vars_of(Client).items() if not name.startswith("_")}
    return {name: method for name, method in public.items() if name != "close"}


def vars_of(kind: type) -> dict[str, Callable[..., Any]]:
    return dict(inspect.getmembers(kind, inspect.isfunction))


def parameters_of(method: Callable[..., Any]) -> dict[str, inspect.Parameter]:
    """Those that are sent under their own name."""
    own = ["self", *ONLY_IN_PYTHON.get(method.__name__, [])]
    return {n: p for n, p in inspect.signature(method).parameters.items() if n not in own}


def test_every_public_function_is_a_method_and_there_are_no_others(
    functions: dict[str, Function],
) -> None:
    assert set(functions) == public_names() == set(methods())


def test_parameters_have_the_same_names_in_the_same_order(functions: dict[str, Function]) -> None:
    theirs = {name: function.parameters for name, function in functions.items()}
    assert {name: list(parameters_of(method)) for name, method in methods().items()} == theirs


def test_optional_parameters_match_and_defaults_stay_in_sql(
    functions: dict[str, Function],
) -> None:
    for name, method in methods().items():
        parameters = parameters_of(method)
        required = [n for n, p in parameters.items() if p.default is inspect.Parameter.empty]
        assert required == functions[name].required, name
        stated = {parameters[n].default for n in parameters if n not in required}
        assert stated <= {None, DEFAULT}, name


def test_docstrings_name_every_parameter_with_its_default(functions: dict[str, Function]) -> None:
    for name, method in methods().items():
        doc = inspect.getdoc(method) or ""
        described = dict(
            re.findall(r"^    (\w+) \(\S.*?\): (.*?)(?=^    \w+ \(|^$|\Z)", doc, re.M | re.S)
        )
        assert list(described) == functions[name].parameters + ONLY_IN_PYTHON.get(name, []), name
        for parameter, default in functions[name].defaults.items():
            if parameter == "max_rows" and "max_calls" in described:
                default = "all"  # the client follows the cursor
            spoken = {
                "00:00:01": "1 second",
                "00:00:05": "5 seconds",
                "00:00:30": "30 seconds",
                "00:01:00": "1 minute",
                "00:05:00": "5 minutes",
                "00:15:00": "15 minutes",
                "01:00:00": "1 hour",
            }
            wanted = {"": "''", "00:00:00": "0"}.get(default) or spoken.get(default, default)
            text = " ".join(described[parameter].split())
            assert re.search(
                rf"[Dd]efault {re.escape(wanted)}\b|[Dd]efault {re.escape(wanted)}[,;.]", text
            ), (
                name,
                parameter,
                text,
            )
        assert ("Returns:" in doc) == (inspect.signature(method).return_annotation != "None"), name


def test_the_async_client_has_the_same_calls_plus_streams() -> None:
    theirs = {name: m for name, m in vars_of(AsyncClient).items() if not name.startswith("_")}
    mine = {**methods(), "close": Client.close}
    assert set(theirs) - set(mine) <= {"stream_jobs"}
    for name, method in mine.items():
        assert inspect.signature(theirs[name]) == inspect.signature(method), name
        assert inspect.getdoc(theirs[name]) == inspect.getdoc(method), name
        assert inspect.iscoroutinefunction(theirs[name]), name
        assert not inspect.iscoroutinefunction(method), name


@pytest.fixture
def sent(monkeypatch: pytest.MonkeyPatch) -> dict[str, set[str]]:
    """What was called so far, and with which parameters."""
    calls: dict[str, set[str]] = defaultdict(set)
    build = _calls.statement

    def record(function: str, parameters: tuple[str, ...], kind: Any) -> bytes:
        calls[function].update(parameters)
        return build(function, parameters, kind)

    monkeypatch.setattr(_calls, "statement", record)
    return calls


def test_every_function_takes_every_parameter(
    database: str, functions: dict[str, Function], sent: dict[str, set[str]]
) -> None:
    with Client(database) as client:
        contract_calls.make_queues(client)
        contract_calls.enqueue(client)
        contract_calls.work(client)
        contract_calls.cancel(client)
        contract_calls.bury(client)
        contract_calls.repair(client)
        contract_calls.let_go(client)
        contract_calls.wait_for_jobs_of_others(client)
        contract_calls.schedule(client)
        contract_calls.look(client)
        assert client.version() == version()
    assert sent == {name: set(function.parameters) for name, function in functions.items()}
