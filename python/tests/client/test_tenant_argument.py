"""`tenant=` becomes a tag, in the client and in tasks, and changes nothing else."""

from uuid import UUID

import pytest

from pgbaton import BadArguments, Client, Worker, task
from pgbaton.testing import assert_enqueued

pytestmark = pytest.mark.slow

WAYS = {
    "enqueue_job": lambda client, **given: client.enqueue_job("mail", **given),
    "enqueue_jobs": lambda client, **given: client.enqueue_jobs("mail", [given]),
    "enqueue_batch": lambda client, **given: client.enqueue_batch("mail", [1], **given),
    "publish": lambda client, **given: client.publish("news", 1, **given),
    "task": lambda client, **given: task("mail", **given)(lambda: None).enqueue(client),
    "using": lambda client, **given: task("mail")(lambda: None).using(**given).enqueue(client),
}


def test_each_way_stores_the_name_as_it_is(conn):
    client = Client(connection=conn)
    client.create_queue("mail")
    client.set_tenant_mode("mail")
    client.subscribe("mail", "news")
    names, tags = [' a,"b"\\{}', "tenant:x", "ü" * 124], ["z"]
    for enqueue in WAYS.values():
        for name in (*names, None):
            enqueue(client, tags=tags, tenant=name)
    assert tags == ["z"]
    backlogs = {tenant.name: tenant.backlog for tenant in client.list_tenants("mail")}
    assert backlogs == dict.fromkeys([*names, "default"], len(WAYS))
    jobs = client.claim_job_batch("w", tags=tags, batch_size=100)
    assert {job.tenant for job in jobs} == {*names, None}
    assert all(client.get_job(job.id).tenant == job.tenant for job in jobs)


@pytest.mark.parametrize("way", WAYS)
def test_a_bad_name_is_refused_before_anything_is_sent(way):
    for given, error, said in (
        ({"tenant": ""}, ValueError, "0 bytes: pass one of 1 to 248"),
        ({"tenant": "ü" * 125}, ValueError, "250 bytes"),
        ({"tenant": "a\0"}, ValueError, "NUL"),
        ({"tenant": 1.5}, TypeError, "pass a str, an int or a UUID"),
        ({"tenant": True}, TypeError, "pass a str, an int or a UUID"),
        ({"tenant": "a", "tags": ["tenant:b"]}, ValueError, "contradicts the tag 'tenant:b'"),
    ):
        with pytest.raises(error, match=f"tenant: .*{said}"):
            WAYS[way](Client("host=/nowhere"), **given)


@pytest.mark.parametrize("name", [0, UUID(int=7)], ids=["int", "uuid"])
def test_an_id_is_the_name_that_its_text_is(conn, name):
    client, text = Client(connection=conn), str(name)
    client.create_queue("mail")
    client.set_tenant_mode("mail")
    client.subscribe("mail", "news")
    for enqueue in WAYS.values():
        enqueue(client, tenant=name)
    task("mail", tenant=lambda: name)(lambda: None).enqueue(client)
    assert_enqueued(client, "mail", tenant=name, count=len(WAYS) + 1)
    client.set_tenant_limits("mail", name, max_running=2)
    client.pause_tenant("mail", name, "1 hour")
    [found] = client.list_tenants("mail", tenant=name)
    assert (found.name, found.backlog, found.held_by) == (text, len(WAYS) + 1, "pause")
    client.resume_tenant("mail", name)
    assert [job.tenant for job in client.claim_job_batch("w")] == [text, text]


@pytest.mark.parametrize("name", [0, UUID(int=7)], ids=["int", "uuid"])
def test_keys_and_deduplication_ids_take_ids_alike(conn, name):
    client = Client(connection=conn)
    client.create_fifo_queue("mail")
    client.subscribe("mail", "news")
    ways = [way for label, way in WAYS.items() if label != "enqueue_batch"]
    for enqueue in ways:
        enqueue(client, singleton_key=name)
    client.enqueue_batch("mail", [1], [name])
    last = client.enqueue_job("mail", singleton_key=str(name), dedup_id=name)
    assert client.job_id_of("mail", name) == client.job_id_of("mail", str(name)) == last
    assert_enqueued(client, "mail", singleton_key=name, count=len(ways) + 2)
    assert len(client.find_jobs({"singleton_key": name}).job_ids) == len(ways) + 2
    client.pause_key("mail", name)
    assert client.claim_job_batch("w") == []
    client.resume_key("mail", name)
    assert [job.singleton_key for job in client.claim_job_batch("w")] == [str(name)]


def test_a_parameter_called_tenant_stays_an_argument():
    send = task("mail", "send")(lambda tenant: None)
    assert send.job(tenant="a") == {"payload": {"tenant": "a"}, "job_type": "send"}


def test_a_task_computes_its_tenant():
    send = task("mail", "send", tenant=lambda tenant: tenant)(lambda tenant=7: None)
    assert send.using(tenant="b").job(tenant="a")["tags"] == ["tenant:b"]
    assert send.using(tags=["x"]).job()["tags"] == ["x", "tenant:7"]
    assert "tags" not in send.job(None)
    with pytest.raises(BadArguments, match=r"the tenant of send is of type float"):
        send.job(1.5)
    with pytest.raises(TypeError, match=r"the tenant of send is made of \['shop'\]"):
        send.using(tenant=lambda shop: shop)


def test_a_periodic_task_has_its_tenant(dsn):
    with Client(dsn) as client:
        client.create_queue("mail")
        client.set_tenant_mode("mail")
    worker = Worker(dsn)
    worker.add(task("mail", "digest", tenant="a", schedule="@yearly")(lambda: None))
    worker.run(burst=True)
    with Client(dsn) as client:
        assert client.get_job(client.run_schedule("mail/digest")).tenant == "a"


@pytest.mark.parametrize(
    "hold",
    [
        lambda client, tenant: client.pause_tenant("mail", tenant, "1 hour"),
        lambda client, tenant: client.set_tenant_limits("mail", tenant, max_running=1),
    ],
    ids=["pause", "limit"],
)
def test_a_hold_warns_if_it_misses_older_jobs(dsn, caplog, hold):
    with Client(dsn) as client:
        client.create_queue("mail")
        client.set_tenant_mode("mail", False)
        client.enqueue_job("mail", tenant="older")
        client.cancel_jobs(job_ids=[client.enqueue_job("mail", tenant="drained")])
        client.set_tenant_mode("mail")
        client.enqueue_job("mail", tenant="drained")
        hold(client, "drained")
        assert caplog.messages == []
        hold(client, "older")
        assert 'queue "mail" has jobs from before set_tenant_mode' in caplog.text
