"""A queue that had keys or tenants without effect keeps them as labels, and is named."""

import re

import frozen
import psycopg
import pytest

from pgbaton import Client, InvalidState, install

BEFORE = """
    select pgbaton.create_queue(q)
    from unnest('{plain,keyed,tagged,scheduled,subscribed,silenced}'::text[]) as q;
    select pgbaton.create_fifo_queue('ordered');
    select pgbaton.enqueue_job('plain'), pgbaton.enqueue_job('tagged', tags => '{tenant:a}');
    select pgbaton.enqueue_job(q, singleton_key => 'k') from unnest('{keyed,ordered}'::text[]) as q;
    select pgbaton.create_schedule('s', 'scheduled', '@daily', singleton_key => 'k');
    select pgbaton.subscribe('subscribed', '#');
    select pgbaton.set_setting('key_warning', 'off', 'silenced');
    select pgbaton.set_tenant_mode('silenced', false);
"""


@pytest.mark.slow
def test_its_producers_go_on(scripts_from, empty_dsn):
    frozen.run_script(empty_dsn, scripts_from("0.8.0")[0] / "install-0.8.0.sql")
    said = []
    with psycopg.connect(empty_dsn, autocommit=True) as conn:
        conn.execute(BEFORE)
        conn.add_notice_handler(lambda notice: said.append(notice.message_primary))
        install.upgrade(conn)

        assert re.findall(r'queue "(\w+)" has (\w+) that it ignores', " ".join(said)) == [
            ("keyed", "keys"),
            ("scheduled", "keys"),
            ("subscribed", "keys"),
            ("tagged", "tenants"),
        ]
        client = Client(connection=conn)
        for queue in ("keyed", "scheduled", "subscribed", "silenced"):
            client.enqueue_job(queue, singleton_key="new")
        for queue in ("tagged", "silenced"):
            client.enqueue_job(queue, tenant="new")
        with pytest.raises(InvalidState, match="has a key"):
            client.enqueue_job("plain", singleton_key="new")
        with pytest.raises(InvalidState, match="has a tenant"):
            client.enqueue_job("keyed", tenant="new")
