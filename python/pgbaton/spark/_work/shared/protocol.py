"""What a Spark task and its worker process tell each other."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

from pgbaton.spark._work.shared.notices import Notice
from pgbaton.spark._work.shared.shipping import Pickled, TaskState
from pgbaton.spark._work.shared.usage import Allowance, Usage

CRASH = "the process of the handler"
"""The start of the error of a job that killed its process."""

Request = Literal["stop", "retire"]
"""Both end the claims. After "stop", running jobs get only the shutdown_timeout."""


@dataclass(frozen=True)
class Assignment:
    """Asks the child to run a worker."""

    spec: Pickled
    dsn: Pickled
    task: TaskState
    worker_id: str
    isolated_jobs: int
    allowance: Allowance = field(default_factory=Allowance)

    @property
    def accumulators(self) -> dict[int, Any]:
        return self.spec.accumulators | self.dsn.accumulators


@dataclass(frozen=True)
class Exit:
    """How a worker process ended."""

    completed: int = 0
    error: str | None = None
    is_wrong_setup: bool = False
    """Whether the error is of a kind that every worker is likely to meet."""
    is_fatal: bool = False
    """Whether lifespan raised Fail."""
    end_error: str | None = None
    """Why the end of lifespan failed, after the worker had done its work."""
    crash: str | None = None
    """How the process died, if it did not exit cleanly."""


Lifespan = Literal["opened", "closing", "closed"]
Message = Exit | Notice | Usage | Lifespan | dict[int, Any] | Literal["busy", "idle"]
"""From the child. A dict has additions to accumulators, and a Usage what is new."""


def command(module: str, numbers: Sequence[int], path: Sequence[str]) -> list[str]:
    """Calls `main` of a module of child/ with these numbers, and with this module path."""
    program = (
        "import sys; sys.path[:] = sys.argv[1:]; del sys.argv[1:];"
        f" from pgbaton.spark._work.child.{module} import main; main(*{list(numbers)})"
    )
    return [sys.executable, "-c", program, *path]
