"""Concurrent changes are recorded in order, each with the value that it replaced."""

from __future__ import annotations

import pytest
from sessions import Session

LIMITS = "select max_running, rate_count from pgbaton.list_queues(only_limited => true)"
TENANT = "select max_running, rate_count from pgbaton.list_tenants('q', tenant => 'a')"
RACES = [
    ("update_queue('q', max_attempts => {})", "max_attempts from 1 to 2"),
    ("set_queue_limits('q', {})", "max_running from 1 to 2"),
    ("set_setting('longest_wait', '{} days')", "longest_wait from 1 day to 2 days"),
    ("create_schedule('s', 'q', '@yearly', priority => {})", 'schedule "s": priority from 1 to 2'),
    ("declare_schedule('s', 'q', '@yearly')", None),
]


@pytest.mark.parametrize(("call", "change"), RACES)
def test_the_second_call_starts_from_the_first(db: Session, open_session, call, change):
    db.rows("select pgbaton.create_queue('q')")
    first, second = open_session(), open_session()
    first.begin()
    first.rows(f"select pgbaton.{call.format(1)}")
    waiting = second.start(f"select pgbaton.{call.format(2)}").until_blocked(first)
    first.commit()
    waiting.rows()
    *later, _ = db.rows("select reason from pgbaton.setting_changes()")
    assert later == ([(change,)] if change else [])


@pytest.mark.parametrize(
    ("first_call", "second_call", "read"),
    [
        ("set_queue_limits('q', 2)", "set_queue_limits('q', null, null, 6, '1 h')", LIMITS),
        ("set_tenant_limits('q', null, 2)", "set_tenant_limits('q', 'a', null, 6, '1 h')", TENANT),
        ("set_tenant_limits('q', 'a', 2)", "set_tenant_limits('q', null, null, 6, '1 h')", TENANT),
    ],
)
def test_concurrent_changes_of_different_limits_both_hold(
    db: Session, open_session, first_call, second_call, read
):
    db.rows("select pgbaton.create_queue('q'), pgbaton.set_tenant_mode('q')")
    first, second = open_session(), open_session()
    first.begin()
    first.rows(f"select pgbaton.{first_call}")
    waiting = second.start(f"select pgbaton.{second_call}").until_blocked(first)
    first.commit()
    waiting.rows()
    assert db.rows(read) == [(2, 6)]
