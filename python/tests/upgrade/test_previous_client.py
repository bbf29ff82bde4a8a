"""The client and worker of earlier versions run against the schema of this checkout."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import frozen
import pytest
from invariants import assert_sound

pytestmark = pytest.mark.slow


PROGRAM = Path(__file__).with_name("previous_program.py")
SCENARIOS = [
    "calls",
    "parameters",
    "keys",
    "retries",
    "leases",
    "cancellation",
    "wake_ups",
    "tasks",
    "tenants",
]


def run_program(package, scenario, dsn):
    return subprocess.run(
        [sys.executable, PROGRAM, scenario, dsn],
        env=os.environ | {"PYTHONPATH": str(package.parent)},
        capture_output=True,
        text=True,
        timeout=100,
    )


@pytest.mark.parametrize(
    ("version", "scenario"),
    [
        (version, scenario)
        for version in (frozen.MAIN_AFTER_RELEASE, *frozen.EARLIER)
        for scenario in SCENARIOS
        if version != "0.1.0"  # refuses this schema; see the next test
    ],
)
def test_a_program_of_an_earlier_version_works(version, scenario, tmp_path, dsn, conn):
    # Commit 2074259 has the client and worker of 0.1.0 under the version 0.2.0.dev0.
    package = frozen.unpack("0.1.0" if version == frozen.MAIN_AFTER_RELEASE else version, tmp_path)
    (package / "_sql/sql/pgbaton.control").write_text(f"default_version = '{version}'\n")
    done = run_program(package, scenario, dsn)
    assert done.returncode == 0, done.stderr
    assert done.stdout == f"{version} {package / '__init__.py'}\n"
    assert_sound(conn)


def test_a_program_of_0_1_needs_only_the_new_package(tmp_path, dsn, conn):
    """The package 0.1.0 accepts databases up to 0.2, whatever they contain."""
    refused = run_program(frozen.unpack("0.1.0", tmp_path), "calls", dsn)
    assert "which this package, 0.1.0, does not work with" in refused.stderr

    done = run_program(frozen.CHECKOUT / "python" / "pgbaton", "calls", dsn)
    assert done.returncode == 0, done.stderr
    assert_sound(conn)
