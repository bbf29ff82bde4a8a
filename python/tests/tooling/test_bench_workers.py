"""The benchmarks of real workers and of keys run, and their checks notice wrong results."""

from __future__ import annotations

import shutil
import time
from collections import Counter
from pathlib import Path

import pytest

from bench.real_workers import compare
from bench.real_workers.base import Backlog, Calls, Cell
from bench.real_workers.cells import FEATURES, REALISTIC
from bench.real_workers.meter import Meter, WrongResult, verify
from bench.real_workers.report import Figures, markdown
from bench.sql import keyed_cost
from pgbaton._assemble import source_root

pytestmark = pytest.mark.slow


TWO_KEYS = Backlog(jobs=6, keys=2)


def calls(numbers: list[int]) -> Calls:
    """The last one started after time was up."""
    return Calls(numbers, timed=len(numbers) - 1, seconds=1, cpu_seconds=1)


@pytest.mark.parametrize(
    ("numbers", "completed", "message"),
    [
        ([0, 1, 1, 2], {0, 1, 2}, "repeated"),
        ([0, 1, 2, 3], {0, 2, 3}, "handled but not completed"),
        ([0, 1, 2], {0, 1, 2, 3}, "completed but not handled"),
        ([2, 1, 0, 3], {0, 1, 2, 3}, "job 2 ran before job 0"),
        ([0, 1, 4], {0, 1, 4}, "job 4 ran before job 2"),
    ],
)
def test_wrong_results_are_noticed(numbers: list[int], completed: set[int], message: str) -> None:
    verify(calls([1, 0, 3, 2]), TWO_KEYS, {0, 1, 3})
    with pytest.raises(WrongResult, match=message):
        verify(calls(numbers), TWO_KEYS, completed)


def test_zipf_keys_are_skewed_and_their_order_is_checked() -> None:
    backlog = Backlog(1000, keys=100, zipf=1.1)
    busiest = [n for n, key in enumerate(backlog.keys_of_jobs()) if key == "key-0"]
    assert len(busiest) > 150
    verify(calls(busiest), backlog, set(busiest))
    with pytest.raises(WrongResult, match="ran before"):
        verify(calls(busiest[1:]), backlog, set(busiest[1:]))


def test_the_realistic_backlog_has_random_keys_five_types_and_one_percent_failures() -> None:
    jobs_of_keys = Counter(REALISTIC.keys_of_jobs()).values()
    assert len(jobs_of_keys) > 1990
    assert min(jobs_of_keys) < 5 < 15 < max(jobs_of_keys) < 30
    assert len(set(REALISTIC.types_of_jobs()[:50])) == 5
    failures = [sum(REALISTIC.fails(n, attempt) for n in range(20_000)) for attempt in (1, 2)]
    assert failures == [198, 0]


def test_a_steady_arrival_shows_waits_and_what_was_left() -> None:
    text = markdown({"steady/pgbaton": [Figures(150, 1, 2, 0.5, 3, 40)]})
    assert "| wait p50 3.0 ms, p99 40.0 ms, stopped after 50% of the jobs |" in text


def test_a_stall_counts_as_time_and_later_calls_are_not_timed() -> None:
    stops = []
    meter = Meter(Cell("c", "pgbaton", TWO_KEYS, seconds=0.05), lambda: stops.append(True))
    meter.handle(0)
    with pytest.raises(WrongResult, match="stopped early"):
        _ = meter.calls
    time.sleep(0.1)
    meter.handle(1)
    meter.handle(2)
    assert (meter.calls.numbers, meter.calls.timed, stops) == ([0, 1, 2], 1, [True])
    assert meter.calls.seconds >= 0.1


def test_the_ratios_are_of_medians() -> None:
    rates = {
        "keyed/pgbaton": [100, 6000, 7000],
        "plain/pgqueuer": [2000, 3000, 9000],
        "20ms/pgbaton": [450],
        "100ms/pgbaton": [90],
        "100ms/pgqueuer": [1800],
    }
    text = markdown({name: [Figures(r, 1, 2) for r in runs] for name, runs in rates.items()})
    assert "| keyed/pgbaton | defaults | 6,000 | 100 to 7,000 | 2.00 of PgQueuer | 1 | 2 |" in text
    assert "| 0.90 of capacity ÷ 20 ms |" in text
    assert "| 0.05 of PgQueuer, 0.90 of capacity ÷ 100 ms |" in text


@pytest.mark.proof
def test_our_cells_run_and_pass_their_checks(capsys: pytest.CaptureFixture[str]) -> None:
    names = ["plain/pgbaton-task", "plain/pgbaton-singly", "one-key/pgbaton"]
    names += ["one-key/bare-loop", "zipf/pgbaton", "steady/pgbaton", "realistic/pgbaton"]
    names += [f"{feature}/pgbaton" for feature in FEATURES]
    cells = f"^({'|'.join(names)})$"
    assert compare.main(["--cells", cells, "--runs", "1", "--scale", "0.01"]) == 0
    output = capsys.readouterr().out
    assert [name for name in names if f"| {name} |" not in output] == []


def test_production_is_compared_with_the_plain_cell_of_its_own_checkout() -> None:
    cpu_us = {"plain/pgbaton": 50, "production/pgbaton": 1000}
    cpu_us |= {"plain/pgbaton (other)": 40, "production/pgbaton (other)": 2000}
    text = markdown({name: [Figures(400, 1, cpu)] for name, cpu in cpu_us.items()})
    assert "1.00 of the other's rate, 0.50 of its server CPU, 20.0 times the plain cell's" in text
    assert "| 0.80 of capacity ÷ 20 ms, 50.0 times the plain cell's 40 µs | 1 | 2,000 |" in text


@pytest.mark.proof
def test_the_other_checkout_runs_its_own_package(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["--cells", "^production/", "--runs", "1", "--scale", "0.02"]
    arguments += ["--against", str(tmp_path)]
    with pytest.raises(SystemExit):
        compare.main(arguments)
    assert "is not a checkout of pgbaton" in capsys.readouterr().err

    root = source_root()
    for folder in ("functions", "migrations", "sql"):
        (tmp_path / folder).symlink_to(root / folder)
    package = shutil.copytree(root / "python" / "pgbaton", tmp_path / "python" / "pgbaton")
    with (package / "worker" / "__init__.py").open("a") as module:
        module.write("\nWorker.run = lambda self: None\n")
    assert compare.main(arguments) == 1
    output = capsys.readouterr().out
    assert "| production/pgbaton |" in output
    assert "FAILED production/pgbaton (other)" in output


@pytest.mark.proof
def test_the_cost_of_keys_is_compared_with_no_key(capsys: pytest.CaptureFixture[str]) -> None:
    assert keyed_cost.main(["--only", "^key batches", "--runs", "1", "--scale", "0.1"]) == 0
    rows = [line.split(" | ") for line in capsys.readouterr().out.splitlines() if "batches" in line]
    plain, keyed = rows
    assert (plain[1], plain[3], keyed[1]) == ("no key", "1.00", "in turn")
    assert float(keyed[2].replace(",", "")) > 0
