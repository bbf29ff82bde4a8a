"""job retry with a new payload, and what job show says about corrections and lost leases."""

import re

import pytest
from commands import fail_one
from internals import expire_lease

pytestmark = pytest.mark.slow

NUMBER = "12345678901234567890.123456789012345678900"
PAYLOAD = f'{{"amount": {NUMBER}}}'


@pytest.mark.parametrize("source", ["text", "file", "stdin"])
def test_a_corrected_job_keeps_its_digits_and_its_place(run, client, tmp_path, source):
    job = fail_one(client)
    client.enqueue_job("orders", singleton_key="k")
    file = tmp_path / "payload.json"
    file.write_text(PAYLOAD, "utf-16")
    given = {"text": PAYLOAD, "file": f"@{file}", "stdin": "-"}[source]
    assert run.json("job", "retry", job, "--new-payload", given, input=PAYLOAD) == {"retried": 1}
    assert NUMBER in run.out("job", "show", job)
    assert [one.id for one in client.claim_job_batch("w", ["orders"])] == [job]


@pytest.mark.parametrize("old", [NUMBER, "null", '"\\u001b[2J"'])
def test_job_show_has_the_old_payload_and_the_reason(run, client, old):
    run.out("enqueue", "mail", old)
    [job] = client.claim_job_batch("w", ["mail"])
    client.fail_job(job.id, "bad", job.lease_token)
    run.out("job", "retry", job.id, "--new-payload", "2", "--reason", "typo\x1b")
    said = run.out("job", "show", job.id)
    assert re.search(r"payload changed .* by \w+: typo", said)
    assert f"old payload: {old}\n" in said
    assert "\x1b" not in said
    assert f'"old_payload": {old}' in run.out("job", "show", job.id, "--json")


@pytest.mark.parametrize(
    "words",
    [
        "JOB JOB --new-payload {}",
        "JOB --new-payload n=1",
        "JOB --new-payload {} --dry-run",
        "JOB --new-payload {} --queue orders",
        "JOB --new-payload {} --extra-attempts 3",
        "--new-payload {}",
        "JOB --payload {}",
    ],
)
def test_an_unclear_correction_changes_nothing(run, client, words):
    job = fail_one(client)
    assert run("job", "retry", *words.replace("JOB", str(job)).split()).exit_code == 2
    assert [dead.id for dead in client.list_dead_jobs()] == [job]


def test_the_option_payload_is_a_filter(run, client):
    job = fail_one(client)
    assert run.json("job", "retry", "--payload", "n=2")["retried"] == 0
    assert run.json("job", "retry", "--payload", "n=1")["retried"] == 1
    assert client.get_job(job).payload == {"n": 1}


def test_a_job_that_ran_twice_is_found_with_its_first_worker(run, client, warm):
    twice = client.enqueue_job("mail", max_attempts=3)
    client.claim_job_batch("frozen", ["mail"])
    expire_lease(warm.get(), twice)
    client.recover_stale_jobs()
    client.reschedule_job("mail", twice)
    client.enqueue_job("mail")
    for job in client.claim_job_batch("well", ["mail"]):
        client.complete_job(job.id, None, job.lease_token)
    for option in ("--lost-lease", "--min-attempts=2"):
        assert [job["id"] for job in run.json("job", "list", option)["jobs"]] == [twice]
    attempts = run.json("job", "show", twice)["attempts"]
    assert [one["worker_id"] for one in attempts if one["outcome"] == "lost"] == ["frozen"]
    assert re.search("attempt 1: lost, .* ago, after .*, by frozen", run.out("job", "show", twice))


@pytest.mark.parametrize(("flags", "kept"), [([], None), (["--restart"], None), (["--resume"], 7)])
def test_a_corrected_job_starts_over_unless_it_is_resumed(run, client, flags, kept):
    job_id = client.enqueue_job("mail")
    [job] = client.claim_job_batch("w", ["mail"])
    client.report_progress(job.id, events_count=7, lease_token=job.lease_token)
    client.fail_job(job.id, "bad", job.lease_token, retryable=False)
    answer = run("job", "retry", job_id, "--new-payload", "2", *flags)
    assert (answer.exit_code, client.get_job(job_id).events_count) == (0, kept)


def test_a_choice_without_a_new_payload_is_refused(run, client):
    assert "--new-payload" in run("job", "retry", fail_one(client), "--resume").stderr
