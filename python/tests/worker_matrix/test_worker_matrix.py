"""No mode of the worker does worse than the plain one, except as its allowances say."""

from __future__ import annotations

import os
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import psycopg
import pytest
from psycopg import sql
from psycopg.conninfo import make_conninfo
from sampling import seeded

from worker_matrix.case import Case
from worker_matrix.events import EVENTS
from worker_matrix.judge import broken_rules
from worker_matrix.modes import MODES

# A cell mostly waits, and has up to ten of the server's hundred connections.
SIDE_BY_SIDE = int(os.environ.get("MATRIX_CELLS") or 8)
CELLS = [
    (event, mode) for event in EVENTS for mode in MODES if EVENTS[event].applies_to(MODES[mode])
]


def draw_sample() -> set[tuple[str, str]]:
    """The cells that the events name, and a drawn one for each event or mode that is left."""
    sample = {(event.name, mode) for event in EVENTS.values() for mode in event.sample}
    for name in (*EVENTS, *MODES):
        if not any(name in cell for cell in sample):
            sample.add(seeded(name).choice([cell for cell in CELLS if name in cell]))
    return sample


SAMPLE = draw_sample()


@contextmanager
def new_database(server_dsn, template):
    name = f"pgbaton_test_{uuid.uuid4().hex[:12]}"
    names = sql.Identifier(name), sql.Identifier(template)
    with psycopg.connect(server_dsn, autocommit=True) as admin:
        admin.execute(sql.SQL("create database {} template {}").format(*names))
        try:
            yield make_conninfo(server_dsn, dbname=name)
        finally:
            admin.execute(sql.SQL("drop database {} with (force)").format(names[0]))


def run_cell(event, mode, folder, server_dsn, template):
    with (
        new_database(server_dsn, template) as dsn,
        closing(Case(mode, dsn, folder, event.lease, event.max_attempts)) as case,
    ):
        try:
            event.happen(case)
            return case.finish()
        except AssertionError as error:
            error.add_note(case.describe())
            raise


@pytest.fixture(scope="module")
def runs(request, server_dsn, template, tmp_path_factory):
    """Runs all selected cells side by side. So this file must not be split between processes."""
    cells = [
        (item.callspec.params["event"], item.callspec.params["mode"])
        for item in request.session.items
        if getattr(item, "function", None) is test_a_mode_withstands_an_event
    ]
    pool = ThreadPoolExecutor(SIDE_BY_SIDE)
    yield {
        (event, mode): pool.submit(
            run_cell,
            EVENTS[event],
            MODES[mode],
            tmp_path_factory.mktemp(f"{event}-{mode}"),
            server_dsn,
            template,
        )
        for event, mode in cells
    }
    pool.shutdown(cancel_futures=True)


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("event", "mode"),
    [pytest.param(*cell, marks=() if cell in SAMPLE else pytest.mark.proof) for cell in CELLS],
)
def test_a_mode_withstands_an_event(runs, event, mode):
    evidence = runs.pop((event, mode)).result()
    if broken := broken_rules(evidence):
        pytest.fail("\n".join([*broken, f"The log is in {evidence.log.folder}"]))


def test_the_sample_has_every_event_and_every_mode():
    assert SAMPLE.issubset(CELLS)
    assert {event for event, _ in SAMPLE} == EVENTS.keys()
    assert {mode for _, mode in SAMPLE} == MODES.keys()


def test_the_plain_worker_meets_every_event_without_an_allowance():
    assert {event for event, mode in CELLS if mode == "plain"} == EVENTS.keys()
    assert MODES["plain"].allowances == ()
