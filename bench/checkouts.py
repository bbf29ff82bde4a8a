"""Runs a benchmark's processes with the package and SQL of another checkout."""

from __future__ import annotations

import argparse
import os
from pathlib import Path


def add_against(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--against", type=_root, metavar="CHECKOUT", help="also run its package and SQL, in turns"
    )


def _root(text: str) -> Path:
    if not Path(text, "python", "pgbaton", "__init__.py").is_file():
        raise argparse.ArgumentTypeError(f"{text} is not a checkout of pgbaton")
    return Path(text).resolve()


def environment(checkout: Path | None) -> dict[str, str]:
    """For a process that imports pgbaton from the checkout, or from ours if there is none."""
    return os.environ | ({"PYTHONPATH": str(checkout / "python")} if checkout else {})
