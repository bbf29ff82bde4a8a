"""A pytest plugin: names the groups of tests that this machine cannot run.

A test or fixture calls `require`. With `--no-skips` every skip is a failure.
"""

from __future__ import annotations

import os
import shutil
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest


def require(*needed: str | Path) -> None:
    """Skips the test unless each program (a str) and each file (a Path) is present."""
    search_path = f"{os.environ['PATH']}:/usr/sbin"
    for one in needed:
        if not (one.exists() if isinstance(one, Path) else shutil.which(one, path=search_path)):
            pytest.skip(f"needs {one}")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--no-skips", action="store_true", help="fail tests that cannot run here")


def reason(report: pytest.TestReport | pytest.CollectReport) -> str:
    text = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
    return text.removeprefix("Skipped: ")


def fail_if_skipped(config: pytest.Config) -> Generator:
    report = yield
    if report.skipped and config.getoption("no_skips"):
        report.outcome, report.longrepr = "failed", f"--no-skips: {reason(report)}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator:
    return (yield from fail_if_skipped(item.config))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator:
    return (yield from fail_if_skipped(collector.config))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    skipped = terminalreporter.stats.get("skipped", [])
    for (why, file), count in sorted(Counter((reason(r), r.fspath) for r in skipped).items()):
        terminalreporter.write_line(f"NOT RUN: {count} in {file}: {why}", yellow=True)
