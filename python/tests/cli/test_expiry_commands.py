"""Deadlines in commands, files, tasks and metrics."""

from datetime import UTC, datetime, timedelta

import pytest

from pgbaton import JobNotCompleted, Retry, Worker, task
from pgbaton.metrics import Collector
from pgbaton.testing import run_jobs

pytestmark = pytest.mark.slow

PAST, FUTURE = datetime(2020, 1, 1, tzinfo=UTC), datetime(2090, 1, 1, tzinfo=UTC)
HOUR = timedelta(hours=1)


def test_an_expired_job_is_shown_everywhere(run, client):
    job = int(run.out("enqueue", "mail", "--expires-at", "2020-01-01T00:00Z"))
    assert client.claim_job_batch("w", ["mail"]) == []
    assert datetime.fromisoformat(run.json("job", "show", job)["expires_at"]) == PAST
    assert "expires" in run.out("job", "show", job)
    assert [row["id"] for row in run.json("job", "list", "--state", "expired")["jobs"]] == [job]
    assert "expired" in run.out("job", "list")
    assert "queue mail: 1 job expired" in run("stats").stderr
    assert '1 job of queue "mail" expired' in run("doctor").stdout
    [metric] = [each for each in Collector(client).collect() if each.name == "pgbaton_jobs_expired"]
    assert {s.labels["queue"]: s.value for s in metric.samples} == {"mail": 1, "orders": 0}


def test_stats_reports_expired_jobs_without_counting_the_history(run, client, conn):
    client.enqueue_job("mail", expires_at=PAST)
    assert client.claim_job_batch("w", ["mail"]) == []
    assert "queue mail: 1 job expired" in run("stats").stderr
    with conn.transaction():
        conn.execute("set transaction read only")  # or this call would count
        counted = conn.execute("select distinct counted_at from pgbaton.job_totals()").fetchall()
    assert counted == [(None,)]


def test_the_deadline_of_a_record_wins_over_the_option(run, client):
    given = ("enqueue", "mail", "--file", "-", "--format", "csv", "--jobs")
    rows = "payload,expires_at,expires_in\n1,2090-01-01T03:00Z,\n2,,2 hours\n3,,\n"
    ids = run.out(*given, "--at", FUTURE.isoformat(), "--expires-in", "1 hour", input=rows)
    found = client.list_jobs(map(int, ids.split()))
    assert [row.expires_at for row in found] == [FUTURE + n * HOUR for n in (3, 2, 1)]
    refused = run(*given, input="payload,expires_at\n1,01/02/2030\n")
    assert refused.exit_code != 0
    assert "line 2" in refused.stderr


def test_a_schedule_takes_a_duration(run, client):
    run.out("schedule", "create", "s", "mail", "@daily", "--expires-in", "1 hour")
    assert client.get_job(client.run_schedule("s")).expires_at


def test_waiting_for_an_expired_task_raises(client, dsn):
    @task("mail", expires_in=HOUR, schedule="0 0 29 2 *")
    def send() -> int:
        return 1

    late, fresh = send.using(expires_at=PAST).submit(client), send.submit(client)
    worker = Worker(dsn)
    worker.add(send)
    worker.run(burst=True)
    assert fresh.result(client) == 1
    with pytest.raises(JobNotCompleted, match="expired"):
        late.result(client)
    assert client.get_job(client.run_schedule("mail/send")).expires_at


def test_rescheduling_past_the_deadline_is_refused(run, client):
    job = client.enqueue_job("mail", expires_at=FUTURE)
    run.out("job", "reschedule", job, "--at", (FUTURE - HOUR).isoformat())
    answer = run("job", "reschedule", job, "--at", FUTURE.isoformat())
    assert (answer.exit_code, "deadline" in answer.stderr) == (1, True)
    answer = run("job", "reschedule", "--queue", "mail", "--yes", "--at", FUTURE.isoformat())
    assert "1 passed over" in answer.stdout + answer.stderr
    assert client.get_job(job).run_at == FUTURE - HOUR


def test_counts_and_schedules_give_the_last_error(run, client):
    client.create_queue("reports")
    client.create_schedule("nightly", "reports", "@daily", expires_in=HOUR)
    worker = Worker()
    worker.handler("reports", expire_early=True, rules={KeyError: Retry(after=48 * HOUR)})(
        lambda job: {}["API key"]
    )
    for _ in range(3):
        client.run_schedule("nightly")
        run_jobs(client, worker, raise_errors=False)
    assert "3 jobs after: KeyError: 'API key'" in run("stats").stderr
    assert "after failing\n          Error: KeyError: 'API key'" in run("doctor").stdout
    assert "nightly: its last 3 runs expired" in run("schedule", "list").stderr
    assert "API key" in run("schedule", "list").stderr
