"""The benchmark of an ordinary day runs, and its checks notice wrong results."""

import shutil
from pathlib import Path

import pytest

from bench.everyday import compare, show, trial
from bench.everyday.base import Job
from bench.everyday.cells import Cell, Load
from bench.everyday.journal import Start
from bench.everyday.meter import Reading
from bench.everyday.producer import Producer
from bench.everyday.report import markdown
from bench.everyday.results import Figures
from bench.real_workers.meter import WrongResult
from pgbaton._assemble import source_root

pytestmark = pytest.mark.proof

CELL = Cell(Load(rate=40, seconds=2), "pgbaton", "keys")
SHORT = ["--runs", "1", "--seconds", "1", "--workers", "2"]


@pytest.mark.parametrize(
    ("started", "message"),
    [
        ([0, 1, 1, 2, 3, 4], "1 jobs started more than once"),
        ([0, 1, 2, 4], "1 jobs were lost"),
        ([1, 0, 2, 3, 4], "job 1 started before job 0"),
    ],
)
def test_wrong_results_are_noticed(started, message):
    places = [("a", "key"), ("a", "key"), ("b", "key"), ("a", None), ("a", None)]
    jobs = [Job(n, queue, "task", key, None, 1) for n, (queue, key) in enumerate(places)]
    trial.verify(jobs, [4, 3, 2, 0, 1])
    with pytest.raises(WrongResult, match=message):
        trial.verify(jobs, started)


def test_the_wait_for_a_lost_job_ends(monkeypatch):
    monkeypatch.setattr(trial, "PATIENCE_SECONDS", 0)
    assert trial.wait_for(lambda: 4, wanted=5, workers=[]) == 1


def test_the_variants_get_the_same_jobs():
    plain, tenants = [], []
    Producer(CELL._replace(variant="plain"), plain.append).run(rate=2000, seconds=0.01)
    Producer(CELL._replace(variant="tenants"), tenants.append).run(rate=2000, seconds=0.01)
    assert len(plain) == 20
    assert all(job.key.startswith(f"{job.tenant}-") for job in tenants)
    assert [job._replace(key=None, tenant=None) for job in tenants] == plain


def test_costs_are_per_started_job_or_per_idle_worker_and_second():
    before, after = Reading(10, 1, 1, 1, 100), Reading(12, 5, 2, 3, 108)
    starts = [Start(n, at) for n, at in enumerate([9, 10.5, 11, 13, 14])]
    busy = trial.figures(CELL, before, after, starts, waits=[4, 1, 2, 3])
    assert busy == Figures(1, 2000, 250, 1000, 3000, 4000, 4)
    idle = trial.figures(CELL._replace(load=Load(0, 2, workers=50)), before, after, [], [])
    assert (idle.server_ms, idle.worker_ms, idle.calls) == (40, 20, 0.08)


def test_the_ratios_are_of_medians():
    server_ms = {CELL: [1, 8, 9], CELL._replace(checkout=Path("other")): [10, 20, 90]}
    text = markdown(
        {cell: [Figures(40, ms, 1, 1, 1, 1, 2) for ms in runs] for cell, runs in server_ms.items()}
    )
    assert "| 40/pgbaton-keys (other) | 40.0 | 20.00 |" in text
    assert "| 40/pgbaton-keys ÷ other | 1.00 | 0.40 | 1.00 |" in text


def test_a_cell_runs_and_has_every_figure(capsys):
    assert compare.main(["--cells", "^40/pgbaton-tenants$", *SHORT]) == 0
    [row] = [line for line in capsys.readouterr().out.splitlines() if line.startswith("| 40/")]
    figures = [float(text.replace(",", "")) for text in row.split(" | ")[1:-1]]
    assert len(figures) == len(Figures._fields)
    assert min(figures) > 0


def test_a_sweep_is_saved_and_shown_again(tmp_path, capsys):
    saved, drawn, again = (tmp_path / name for name in ("new/run.json", "a.svg", "b.svg"))
    sweep = ["--systems", "pgbaton", "--kinds", "limit", "--rates", "40", "20", *SHORT]
    assert compare.main([*sweep, "--save", str(saved), "--picture", str(drawn)]) == 0
    output = capsys.readouterr().out
    assert "| System | Workers | 20 | 40 | Highest hump |" in output
    assert show.main([str(saved), "--picture", str(again)]) == 0
    assert capsys.readouterr().out == output
    assert again.read_text() == drawn.read_text()


def test_the_other_checkout_runs_its_own_package(tmp_path, capsys):
    root = source_root()
    for folder in ("functions", "migrations", "sql"):
        (tmp_path / folder).symlink_to(root / folder)
    package = shutil.copytree(root / "python" / "pgbaton", tmp_path / "python" / "pgbaton")
    with (package / "worker" / "__init__.py").open("a") as module:
        module.write("\nWorker.run = lambda self: None\n")
    assert compare.main(["--cells", "^idle/pgbaton$", "--against", str(tmp_path), *SHORT]) == 1
    output = capsys.readouterr().out
    assert "| idle/pgbaton |" in output
    assert "FAILED idle/pgbaton (other): a worker stopped early" in output
