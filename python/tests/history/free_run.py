"""The free-running checker: `free_run.py --seconds 600 --seed 7`. Ends with 1 if a rule is broken.

The seed decides every random choice of every process (each has a generator of its own). What comes
of the choices depends on the answers, and on how the processes meet: the same seed gives a similar
run, not the same history. So the history of a failure stays in build/histories, and --check looks
at it again.
"""

from __future__ import annotations

import argparse
import random
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1] / "helpers"))

from checker import History, broken_rules
from controller import free_run, kept_history, kept_on_failure


def report(history: History) -> str:
    lines = []
    for rule, where in broken_rules(history).items():
        lines.append(f"BROKEN {rule}: {len(where)} times")
        lines += [f"    {text}" for text in where[:10]]
    return "\n".join(lines)


def main() -> int:
    options = argparse.ArgumentParser(description=__doc__)
    options.add_argument("--seconds", type=float, default=60, help="how long producers run")
    options.add_argument("--seed", type=int, default=random.randrange(10**6))
    options.add_argument("--level", help="the isolation level of all transactions")
    options.add_argument("--keep", type=Path, help="copy the history here, even if it passes")
    options.add_argument("--no-grants", action="store_true", help="let the fast paths apply")
    options.add_argument("--check", type=Path, help="run nothing, check the history of a folder")
    chosen = options.parse_args()
    if chosen.check:
        return say(kept_history(chosen.check))
    print(f"seed {chosen.seed}", flush=True)
    with kept_on_failure(chosen.seed) as folder:
        try:
            done = free_run(
                chosen.seconds,
                chosen.seed,
                level=chosen.level,
                with_grants=not chosen.no_grants,
                keep=folder,
            )
        finally:
            if chosen.keep:
                shutil.copytree(folder, chosen.keep, dirs_exist_ok=True)
        print(f"crashes: {dict(done.crashes)}")
        print(done.deadlocks, end="")
        if say(done.history):
            sys.exit(f"the history is kept in {folder}")
    return 0


def say(history: History) -> int:
    said = report(history)
    print(
        f"{len(history.calls):,} calls, {len(history.jobs):,} jobs, {len(history.claims):,} claimed"
    )
    print(said or "every rule holds")
    return 1 if said else 0


if __name__ == "__main__":
    sys.exit(main())
