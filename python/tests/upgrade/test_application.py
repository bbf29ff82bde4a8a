"""No call of a running application fails after an upgrade, although it has prepared them all."""

import json
import os
import subprocess
import sys
from pathlib import Path

import frozen
import psycopg
import pytest
from compatibility.history import COMMITS, show
from compatibility.sql_surface import sql
from dsns import jdbc_url
from prerequisites import require
from routes import routes

from pgbaton import _assemble
from pgbaton._client.calls import has_fixed_columns
from pgbaton._packaging import debian

pytestmark = [pytest.mark.slow, pytest.mark.timeout(600)]

HERE = Path(__file__).parent
JAR = debian.jdbc_jar() or debian.SYSTEM_JAR
FIXED = [release for release in frozen.EARLIER if has_fixed_columns(release)]
PSYCOPG = ["autocommit", "pool"]
SELECT_ALL = ["asyncpg select *", "jdbc select *"]


def calls_of(release, folder):
    """The file with the release's own calls of every client method."""
    name = "test_contract.py" if _assemble.number(release) < (0, 4) else "helpers/contract_calls.py"
    file = folder / "calls.py"
    file.write_text(show(COMMITS[release], f"python/tests/{name}"), "utf-8")
    return file


def java(dsn):
    require("java", "javac", JAR)
    url = jdbc_url(dsn, prepareThreshold="1", preparedStatementCacheQueries="1000")
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", JAR, HERE / "Statements.java", url]


def run_across(upgrade, dsn, package, calls, *more):
    """Returns the application's reports from before and after the upgrade."""
    path = os.pathsep.join(map(str, [package.parent, HERE.parent / "helpers"]))
    command = [sys.executable, HERE / "application.py", calls, dsn, *more]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(command, env=os.environ | {"PYTHONPATH": path}, **pipes) as process:
        imported, before = json.loads(process.stdout.readline() or pytest.fail("see its errors"))
        upgrade(dsn)
        after, _ = process.communicate()
    assert (imported, failures(before)) == (str(package / "__init__.py"), {})
    assert process.returncode == 0
    return before, json.loads(after)


def failures(report):
    return {driver: part["failed"] for driver, part in report.items() if part["failed"]}


def public_names(dsn):
    with psycopg.connect(dsn) as conn:
        entries = sql(conn)
    functions = {entry.removesuffix("()") for entry in entries if entry.endswith("()")}
    return functions | {entry.split()[1] for entry in entries if entry.startswith("relation ")}


def failures_after(upgrade, release, dsn, folder):
    """Runs an application with the release's package. Fails unless it prepares every call."""
    package, public = frozen.unpack(release, folder), public_names(dsn)
    before, after = run_across(upgrade, dsn, package, calls_of(release, folder), *java(dsn))
    for driver in [*PSYCOPG, "asyncpg", *SELECT_ALL]:
        assert public - set(before[driver]["prepared"]) == set(), driver
    return failures(after)


@routes(
    *(f"{release} plain" for release in FIXED),
    *(pytest.param(f"{release} extension", marks=pytest.mark.proof) for release in FIXED),
)
def test_an_application_with_an_installed_package_keeps_running(route, tmp_path):
    dsn = route.install(route.old, "application", tcp=True)
    assert failures_after(route.upgrade, route.old, dsn, tmp_path) == {}


@pytest.mark.proof
@routes("0.4.0 plain")
def test_the_application_notices_the_columns_that_0_5_added(route, tmp_path):
    script = frozen.install_scripts("0.5.0", tmp_path / "new") / "upgrade.sql"
    dsn = route.install(route.old, "application", tcp=True)
    found = failures_after(lambda dsn: frozen.run_script(dsn, script), route.old, dsn, tmp_path)
    grown = dict.fromkeys(["get_job", "job_statuses", "list_workers", "spark_outcomes"], "0A000")
    assert found["autocommit"] == grown
    assert found["asyncpg"] == {"spark_outcomes": "0A000"}  # the client selects one column there
    # These drivers forget all that they have prepared at their first failure.
    for driver in ["pool", *SELECT_ALL]:
        assert found[driver]["get_job"] == "0A000"


@routes(
    "0.4.0 plain",
    *(pytest.param(f"{release} plain", marks=pytest.mark.proof) for release in ("0.2.0", "0.3.0")),
)
def test_the_current_client_outlasts_the_upgrade_of_an_older_database(route, tmp_path):
    dsn, package = route.install(route.old, "application"), frozen.CHECKOUT / "python" / "pgbaton"
    before, after = run_across(route.upgrade, dsn, package, calls_of(route.old, tmp_path))
    assert failures(after) == {}
    assert all("enqueue_job" in before[driver]["prepared"] for driver in PSYCOPG)
