"""A pytest plugin: with `--check-usage`, a run fails unless it used every command and route.

It records what tests send: commands through CliRunner, Django's `call_command` or a subprocess,
and requests through httpx. A request or an in-process command counts only if it succeeded.
"""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pytest

# Needs Spark; `make demo-smoke` and spark/test_demo.py run it.
EXEMPT = {"pgbaton demo"}


def commands() -> set[str]:
    """The commands, without the groups that only hold subcommands."""
    import typer.main

    from pgbaton.cli import app

    def leaves(name: str, command: Any) -> set[str]:
        below = getattr(command, "commands", {})
        return {leaf for sub in below for leaf in leaves(f"{name} {sub}", below[sub])} or {name}

    return leaves("pgbaton", typer.main.get_command(app)) | {"manage.py pgbaton_worker"}


def routes() -> set[str]:
    """Each route with each of its methods. Starlette derives HEAD from GET."""
    from pgbaton.http import Settings, gateway

    return {
        f"{method} {re.sub(r'{.*?}', '{}', route.path)}"
        for route in gateway(Settings("")).routes
        for method in route.methods - {"HEAD"}
    }


def unused(wanted: Iterable[str], calls: set[str]) -> list[str]:
    """The commands and routes that no call starts with. `{}` stands for one path segment."""

    def is_used(name: str) -> bool:
        pattern = re.compile(re.escape(name).replace(r"\{\}", "[^/ ]+") + "( |$)")
        return any(map(pattern.match, calls))

    return sorted(name for name in wanted if not is_used(name))


class Recorder:
    """Collects the calls of this process, and those of its xdist workers."""

    def __init__(self) -> None:
        self.calls: set[str] = set()
        self.wanted = (commands() | routes()) - EXEMPT
        self.missing: list[str] = []

    def watch(self, patch: pytest.MonkeyPatch) -> None:
        # Imported here: most runs load this plugin without using these packages.
        import httpx
        from django.core.management import BaseCommand
        from typer.testing import CliRunner

        def after(owner: type, name: str, record: Callable[..., None]) -> None:
            original = getattr(owner, name)

            def recorded(*args: Any, **kwargs: Any) -> Any:
                result = original(*args, **kwargs)
                record(result, *args, **kwargs)
                return result

            patch.setattr(owner, name, recorded)

        after(httpx.Client, "send", self._request)
        after(CliRunner, "invoke", self._invocation)
        after(BaseCommand, "execute", self._management_command)
        after(subprocess.Popen, "__init__", self._process)

    def _request(self, response: Any, *_: Any, **__: Any) -> None:
        if response.is_success:
            path = response.request.url.raw_path.decode().partition("?")[0]
            self.calls.add(f"{response.request.method} {path}")

    def _invocation(self, result: Any, _runner: Any, _app: Any, args: Any = (), **_: Any) -> None:
        if result.exit_code == 0:
            self._command(list(map(str, args or ())))

    def _management_command(self, _result: Any, command: Any, *_: Any, **__: Any) -> None:
        self.calls.add(f"manage.py {type(command).__module__.rpartition('.')[2]}")

    def _process(self, _result: None, process: Any, *_: Any, **__: Any) -> None:
        if isinstance(process.args, list | tuple):
            words = list(map(os.fsdecode, process.args))
            for position, word in enumerate(words, 1):
                if Path(word).name in ("pgbaton", "pgbaton.cli"):
                    self._command(words[position:])

    def _command(self, words: list[str]) -> None:
        if "--help" not in words:
            self.calls.add(" ".join(["pgbaton", *(w for w in words[:2] if w.isascii())]))

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self.calls.update(getattr(node, "workeroutput", {}).get("calls", ()))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if hasattr(session.config, "workeroutput"):
            session.config.workeroutput["calls"] = sorted(self.calls)
            return
        self.missing = unused(self.wanted, self.calls)
        if self.missing and session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for name in self.missing:
            terminalreporter.write_line(f"NOT USED by any test of this run: {name}", red=True)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--check-usage", action="store_true", help="fail on an unused command or route"
    )


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("check_usage"):
        recorder, patch = Recorder(), pytest.MonkeyPatch()
        recorder.watch(patch)
        config.add_cleanup(patch.undo)
        config.pluginmanager.register(recorder, "usage recorder")
