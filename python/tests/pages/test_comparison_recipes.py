"""What docs/comparison.md advises in place of missing features works."""

import re
import shlex
from collections import Counter

import pytest
from typer.testing import CliRunner

from pgbaton import Client, _assemble
from pgbaton.cli import app

pytestmark = pytest.mark.slow

PAGE = (_assemble.source_root() / "docs" / "comparison.md").read_text("utf-8")


@pytest.fixture
def client(dsn):
    with Client(dsn) as client:
        client.create_fifo_queue("mail")
        yield client


def test_the_command_cancels_only_old_jobs_that_have_not_started(dsn, client):
    old = client.enqueue_batch("mail", [1, 2, 3], ["a", "a", "b"])
    [running] = client.claim_job_batch("w", ["mail"], batch_size=1)
    new = client.enqueue_job("mail", singleton_key="c")
    cutoff = client.get_job(new).created_at.isoformat()
    [command] = re.findall(r"`pgbaton (job cancel .*?)`", PAGE)
    words = shlex.split(command.replace("NAME", "mail").replace("TIME", cutoff))
    assert CliRunner().invoke(app, [*words, "--dsn", dsn]).exit_code == 0
    states = {job_id: client.get_job(job_id).state for job_id in [*old, new]}
    assert states == dict.fromkeys(old, "unscheduled") | {running.id: "active", new: "pending"}


def test_workers_of_different_job_types_share_a_limit(client):
    client.set_queue_limits("mail", max_running=3)
    for kind in ("letter", "fax"):
        client.enqueue_batch("mail", [1, 2], [f"{kind} 1", f"{kind} 2"], job_type=kind)
    claims = [
        client.claim_job_batch(kind, ["mail"], job_types=[kind], batch_size=2)
        for kind in ("letter", "fax")
    ]
    assert [[job.job_type for job in jobs] for jobs in claims] == [["letter"] * 2, ["fax"]]


def test_capped_counts_show_when_the_backlog_is_full(client):
    enqueued = 0
    for number in range(20):
        [stats] = client.live_stats("mail", most=5)
        if stats.pending + stats.waiting < 5:
            client.enqueue_job("mail", singleton_key=str(number % 2))
            enqueued += 1
    assert enqueued == 5


def test_two_tenant_names_get_a_double_share(client):
    client.set_tenant_mode("mail")
    for tenant in ("big/0", "big/1", "small"):
        client.enqueue_batch("mail", range(9), [f"{tenant}/{n}" for n in range(9)], tenant=tenant)
    jobs = [job for _ in range(9) for job in client.claim_job_batch("w", ["mail"], batch_size=1)]
    assert Counter(job.tenant.split("/")[0] for job in jobs) == {"big": 6, "small": 3}
