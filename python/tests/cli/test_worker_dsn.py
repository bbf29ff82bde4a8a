"""`worker run` takes the database from --dsn, then from the worker, then from PGBATON_DSN."""

import sys
from types import SimpleNamespace

import pytest

from pgbaton import Worker


@pytest.fixture
def run_worker(run, client, monkeypatch):
    monkeypatch.setattr(sys, "path", sys.path[:])

    def run_worker(worker, *flags):
        worker.handler("mail")(print)
        monkeypatch.setitem(sys.modules, "dsn_shop", SimpleNamespace(worker=worker))
        return run("worker", "run", "dsn_shop:worker", "--burst", *flags)

    return run_worker


@pytest.mark.parametrize("flags", [[], ["--own-dsn"]])
@pytest.mark.parametrize("is_function", [False, True])
def test_the_code_beats_the_variable(run_worker, client, dsn, monkeypatch, flags, is_function):
    job = client.enqueue_job("mail")
    monkeypatch.setenv("PGBATON_DSN", "not a connection string")
    assert run_worker(Worker((lambda: dsn) if is_function else dsn), *flags).exit_code == 0
    assert client.get_job(job).state == "completed"


def test_the_option_beats_the_code(run_worker, client, dsn):
    job = client.enqueue_job("mail")
    assert run_worker(Worker("not a connection string"), "--dsn", dsn).exit_code == 0
    assert client.get_job(job).state == "completed"


def test_a_worker_without_a_dsn_uses_the_variable(run_worker, client):
    job = client.enqueue_job("mail")
    assert run_worker(Worker()).exit_code == 0
    assert client.get_job(job).state == "completed"


def test_the_two_options_exclude_each_other(run_worker, dsn):
    assert run_worker(Worker(dsn), "--dsn", dsn, "--own-dsn").exit_code == 2


def test_an_unused_listen_dsn(run_worker, dsn):
    assert "listen_dsn is not used" in run_worker(Worker(listen=False, listen_dsn=dsn)).stderr
    assert "listen_dsn" not in run_worker(Worker(listen_dsn=dsn)).stderr
