"""A database with many of each thing that users have many of, and the calls to make on it."""

# ruff: noqa: E501, S608  a statement is a line
from __future__ import annotations

import json
from collections import defaultdict
from dataclasses import dataclass
from itertools import product
from typing import Any

import psycopg
import recipes
import world
from test_bounds import completed, given

Connection = psycopg.Connection[Any]

# The statements that add things <first> to <last>. {each} is a row n for each of them.
ADD = {
    "queues": [
        "select pgbaton.create_queue('q' || n, (enum_range(null::pgbaton.queue_policy))[1 + n % 6], max_attempts => 1) {each}",
        "select pgbaton.set_fifo_mode('q' || n, false) {each} where n % 6 = 0",
        "select pgbaton.set_queue_limits('q' || n, max_running => 5) {each} where n % 5 = 0",
        "select pgbaton.enqueue_job('q' || n, singleton_key => 'k') {each}",
        "select pgbaton.subscribe('q' || n, 'topic.' || n) {each}",
    ],
    "job types": [
        "select pgbaton.enqueue_job(q, job_type => 'type' || n, singleton_key => 'type' || n) {each}, unnest('{s,f}'::text[]) as q",
    ],
    "tags": ["select pgbaton.enqueue_job('s', tags => array['tag' || n]) {each}"],
    "tenants": [
        "select pgbaton.enqueue_job('shared', tags => array['tenant:' || n]) {each}",
        "select pgbaton.set_tenant_limits('shared', n::text, max_running => 5) {each}",
        "select pgbaton.pause_tenant('shared', n::text, '1 hour') {each} where n % 5 = 0",
    ],
    "schedules": [
        "select pgbaton.create_schedule('s' || n, 'limited', '0 3 * * *', payload => to_jsonb(n), singleton_key => 's' || n) {each}",
        "select pgbaton.create_schedule('t' || n, 'shared', '0 3 * * *', tags => array['tenant:s' || n]) {each}",
    ],
    "grants": [
        "select public.add_role('role' || n) {each}",
        "select pgbaton.grant_queue(('role' || n)::name, 's', 'work') {each}",
    ],
    "workers": [
        """select pgbaton.worker_heartbeat('w' || n, 3, subscriptions => '[{"queue": "s"}]') {each}""",
    ],
    "errors": [
        "select pgbaton.enqueue_job(q, job_type => 'bad', singleton_key => 'bad' || n) {each}, unnest('{s,f,again}'::text[]) as q",
        "select pgbaton.fail_job(id, translate(id::text, '0123456789', 'ghijklmnop'), lease_token) from pgbaton.claim_job_batch('w', '{s,f,again}', '{bad}', batch_size => 1000)",
    ],
    "samples": [
        "insert into pgbaton.queue_sample select (jsonb_populate_record(s, jsonb_build_object('minute', (s.minute + 1380 - n) % 1440, 'sampled_at', s.sampled_at - (60 + n) * interval '1 minute'))).*"
        " {each}, pgbaton.queue_sample as s where s.sampled_at = pgbaton._now() and s.queue_id < 8 on conflict do nothing",
    ],
    "jobs": ["select pgbaton.enqueue_job('f', singleton_key => 'job' || n) {each}"],
    "ids": [],  # add_lists
}
# What a call that is linear in the key may also grow with, because those steps add such things too.
ALSO = {
    "jobs": {"queues", "job types", "tags", "tenants", "errors", "ids"},
    "tenants": {"schedules", "ids"},
    "errors": {"ids"},
    "running jobs": {"ids"},
}

# The queues of the calls that take many ids: how each is set up, and the options of its job n.
KINDS = {
    "standard": (
        "select pgbaton.create_queue(<queue>, max_attempts => 1), pgbaton.set_fifo_mode(<queue>, false)",
        "'priority', 100",
    ),
    "fifo": ("select pgbaton.create_fifo_queue(<queue>, max_attempts => 1)", "'singleton_key', n::text"),
    "limited": (
        "select pgbaton.create_queue(<queue>, 'stately', max_attempts => 1), pgbaton.set_queue_limits(<queue>, max_running => 1000)",
        "'singleton_key', n::text, 'dedup_id', gen_random_uuid()",
    ),
    "tenants": (
        "select pgbaton.create_queue(<queue>, max_attempts => 1), pgbaton.set_fifo_mode(<queue>, false), pgbaton.set_tenant_mode(<queue>), pgbaton.set_tenant_limits(<queue>, max_running => 5)",
        "'tags', array['tenant:' || n]",
    ),
}  # fmt: skip


def jobs(first: int) -> str:
    return f"(select jsonb_agg(jsonb_build_object(<options>)) from generate_series({first}, <size>) as n)"


TEXTS = "array(select n::text from generate_series(1, <size>) as n)"
ACT = "act_on_jobs('%s', jsonb_build_object('queue', <queue>), max_rows => 1000%s)"
REPORT = "report_and_claim((select jsonb_agg(jsonb_build_object('job_id', id, 'lease_token', <token>, %s)) from unnest(<ids>) as id))"
# The calls on the jobs of such a queue, by the state of those.
LISTS = {
    "new": {
        "enqueue_jobs": f"enqueue_jobs(<queue>, {jobs(1)})",
        "enqueue_batch": f"enqueue_batch(<queue>, {TEXTS}::jsonb[], {TEXTS})",
        "spark_hash_values": f"spark_hash_values({TEXTS}::jsonb[], {TEXTS})",
        "spark_stage": f"spark_stage('r', md5('a')::uuid, 0, 1, <queue>, {TEXTS}::jsonb[], {TEXTS}), pgbaton.spark_commit('r', array[md5('a')::uuid], <size>)",
    },
    "ready": {
        "claim_job_batch": "claim_job_batch('w', array[<queue>], batch_size => <size>)",
        "cancel_jobs": "cancel_jobs(job_ids => <ids>)",
        "job_statuses": "job_statuses(<ids>)",
        "enqueue_job after": "enqueue_job('s', after => <ids>)",
        "report_leftovers": f"report_leftovers('w', <queue>, <ids>, {TEXTS}, '1')",
        "act_on_jobs reschedule": ACT % ("reschedule", ", run_at => '2031-01-01'"),
        "act_on_jobs prioritize": ACT % ("prioritize", ", priority => 7"),
        "act_on_jobs delete": ACT % ("delete", ""),
        "act_on_jobs cancel every other job": "act_on_jobs('cancel', jsonb_build_object('ids', array(select i from unnest(<ids>) as i where i % 2 = 0)), max_rows => 1000)",
        "drop_queue": "drop_queue(<queue>, true)",
    },
    "claimed": {
        "claimed_jobs": "claimed_jobs(<token>)",
        "adopt_max_attempts": "adopt_max_attempts(<ids>, <token>, 9)",
        "complete_claim": "complete_claim(<token>)",
        "complete_jobs": f"complete_jobs(<ids>, <token>, {TEXTS}::jsonb[])",
        "extend_leases": "extend_leases(<ids>, <token>)",
        "fail_jobs": f"fail_jobs(<ids>, {TEXTS}, <token>)",
        "first_deliveries": "first_deliveries(<queue>, <ids>)",
        "isolate_jobs": "isolate_jobs(<ids>, <token>)",
        "release_jobs": "release_jobs(<ids>, <token>)",
        "start_jobs": "start_jobs(<ids>, <token>)",
        "report_crash": "report_crash(array[<queue>], 'no')",
        "report_and_claim results": REPORT % "'result', id",
        "report_and_claim failures": REPORT % "'outcome', 'failed', 'error_message', 'no'",
        "report_and_claim completed_ids": "report_and_claim('[]', 'w', jsonb_build_array(jsonb_build_object('queue', <queue>)), batch_size => <size>, completed_ids => <ids>, completed_tokens => array_fill(<token>::bigint, array[<size>]))",
        "report_and_claim parts of spans": "report_and_claim(completed_ids => array(select id from unnest(<ids>) as id where id % 4 <> 0), completed_tokens => array(select <token>::bigint from unnest(<ids>) as id where id % 4 <> 0))",
    },
    "failed": {
        "retry_jobs": "retry_jobs(<queue>)",
        "purge_dead_jobs": "purge_dead_jobs(<queue>)",
        "delete_jobs": "delete_jobs(job_ids => <ids>)",
        "retry_first": "retry_first(<queue>, <ids>)",
        "spark_take_up": "spark_take_up(<queue>, <ids>, 'map_rows:0123456789abcdef'), pgbaton.spark_set_aside(<queue>)",
        "find_jobs": "find_jobs(jsonb_build_object('ids', <ids>), max_rows => <size>)",
        "act_on_jobs requeue": ACT % ("requeue", ""),
        "act_on_jobs skip": ACT % ("skip", ""),
        "act_on_jobs erase": ACT % ("erase", ""),
    },
    "completed": {
        "delete_jobs finished": "delete_jobs(job_ids => <ids>)",
        "list_jobs": "list_jobs(<ids>, true)",
        "job_outcomes": "job_outcomes(<ids>)",
        "wait_for_outcomes": "wait_for_outcomes(<ids>, '0')",
        "wait_for_results": "wait_for_results(<ids>, repeat('t', 16), '0')",
    },
}

LATER = "update public.clock set instant = instant + '%s'; select pgbaton.run_maintenance()"
# Calls that the plans of public_api.toml lack.
MORE = {
    "version": "select pgbaton.version()",
    "two_phase_backoff": "select pgbaton.two_phase_backoff()",
    "get_queue": "select pgbaton.get_queue('f')",
    "run_maintenance after a minute": LATER % "61 seconds",
    "run_maintenance after a day": LATER % "1 day",
    "run_maintenance after a month": LATER % "31 days",
    "sample_queues after a minute": "update public.clock set instant = instant + '61 seconds'; select pgbaton.sample_queues()",
    "create_schedule with a key": "select pgbaton.create_schedule('new', 'limited', '@daily', singleton_key => 'new')",
    "declare_schedule with a key": "select pgbaton.declare_schedule('new', 'limited', '@daily', singleton_key => 'new')",
    "enqueue_job with a new tag": "select pgbaton.enqueue_job('s', tags => '{new}')",
    "enqueue_job of a new tenant": "select pgbaton.enqueue_job('shared', tags => '{tenant:new}')",
    "claim_job_batch of tenants": "select pgbaton.claim_job_batch('w', '{shared}', batch_size => 4)",  # fewer jobs than tenants
    "claim_job_batch of all queues": "select pgbaton.claim_job_batch('w')",
    "claim_job_batch of many queues": "select pgbaton.claim_job_batch('w', <queues>)",
    "claim_job_batch of many types": "select pgbaton.claim_job_batch('w', '{s,f}', <types>)",
    "report_and_claim of many queues": "select pgbaton.report_and_claim('[]', 'w', <by_queue>)",
    "report_and_claim of many types": "select pgbaton.report_and_claim('[]', 'w', <by_type>)",
    "report_and_claim of many lists": "select pgbaton.report_and_claim('[]', 'w', <lists>)",
    "wait_for_jobs of many queues": "select pgbaton.wait_for_jobs('w', <queues>, '{none}')",
    "wait_for_subscriptions of many queues": "select pgbaton.wait_for_subscriptions('w', <by_queue>, '{none}')",
    "wait_for_subscriptions of many lists": "select pgbaton.wait_for_subscriptions('w', <lists>)",
    "worker_heartbeat of many queues": "select pgbaton.worker_heartbeat('w', 3, subscriptions => <by_queue>)",
    "queue_progress of many queues": "select pgbaton.queue_progress(<queues>)",
    "list_tenants": "select pgbaton.list_tenants('shared', max_rows => 10)",
}

# A bad state, on top of any size. Every queue has a backlog of 20 minutes. The added ones also have
# running jobs and retries, and some have tenants, limits or a pause. Each worker subscribes to
# nearly all queues, some wait for lists or other jobs, and some are silent.
INCIDENT = [
    "select pgbaton.create_queue('late' || n, (array['standard', 'fifo'])[1 + n % 2]::pgbaton.queue_policy, max_attempts => 9, lease => '1 day', retry_backoff => false, retry_delay => (1 + n % 10) * interval '4 minutes') {each}",
    "select pgbaton.set_fifo_mode('late' || n, false) {each} where n % 2 = 0",
    "select pgbaton.set_tenant_mode('late' || n), pgbaton.set_tenant_limits('late' || n, max_running => 3, rate_count => 9, rate_interval => '1 hour') {each} where n % 10 < 4",
    "select pgbaton.enqueue_batch('late' || n, array_fill('1'::jsonb, '{8}'), array(select t || k from generate_series(1, 8) as k), job_type => t, tags => case when n % 10 < 4 then array['tenant:' || t] else '{}' end) {each}, unnest('{a,b}'::text[]) as t",
    "select pgbaton.fail_job(id, 'no', lease_token) {each}, pgbaton.claim_job_batch('w', array['late' || n], '{a}', batch_size => 3)",
    "select pgbaton.set_queue_limits('late' || n, max_running => 3) {each} where n % 5 = 0",
    "select pgbaton.claim_job_batch('w' || n, array['late' || n], '{a}', batch_size => 3) {each}",
    "select pgbaton.pause_queue('late' || n) {each} where n % 10 = 9",
    "update public.clock set instant = instant + '20 minutes'",
    "select pgbaton.worker_heartbeat('w' || n, 3, subscriptions => ("
    'select jsonb_agg(jsonb_build_object(\'queue\', p || q) || case when q % 10 = 8 then \'{"max_wait": "1 hour", "min_jobs": 99}\'::jsonb else \'{"job_type": "a"}\' end)'
    " from generate_series(1, <size>) as q, unnest('{q,late}'::text[]) as p where (p, q) <> ('q', n)"
    ")) {each} where n % 10 <> 1",
    "select pgbaton.wait_for_jobs('idle' || n, <queues>, '{none}') {each} where n % 5 = 0",
]
LATE_JOBS = (
    "array(select j.id from pgbaton.live_jobs as j where j.queue like 'late%' order by j.id)"
)
# What the dashboard, the exporter, doctor and autoscalers call.
MONITORING = [
    "health()",
    "findings()",
    "alarms()",
    "slot_usage()",
    "runnable_jobs(most => 100000)",
    "job_statuses(<late_jobs>)",
    "why_not_running(<last_job>)",
    "wait_causes(<last_job>)",
    "list_workers()",
    "list_queues(only_limited => true)",
    "live_stats(with_wait => true)",
    "estimate_live_stats()",
    "queue_stats()",
    "queue_progress(<queues>)",
    "list_keys()",
    "job_totals()",
    "failure_causes(state => 'expired')",
    "setting_changes()",
    "failure_causes(state => 'retry')",
    "job_type_stats()",
    "worker_stats()",
]


@dataclass(frozen=True)
class Call:
    statement: str
    takes_ids: bool = False


class Database:
    """Starts with `size` of each dimension."""

    def __init__(self, conn: Connection, size: int) -> None:
        self.conn = conn
        self.sizes = dict.fromkeys(ADD, 0)
        self.lists: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
        world.start(conn)
        world.fill(conn, world.Sizes(600, dead=120, lanes=6, keys=90, blocked=60, waiting=60))
        conn.execute(
            "create function public.add_role(name text) returns void language plpgsql"
            " as $$ begin execute format('create role %I', name); end $$"
        )
        self.values = given(conn)
        for dimension in ADD:
            self.grow(dimension, size)

    def grow(self, dimension: str, size: int) -> None:
        each = f"from generate_series({self.sizes[dimension] + 1}, {size}) as n"
        for statement in ADD[dimension]:
            self.conn.execute(statement.replace("{each}", each))
        if dimension == "ids":
            for kind, state in product(KINDS, LISTS):
                self.grow_list(kind, state, size)
        # The search for a job passes up to 64 lower ids, which must not be those of this step.
        self.conn.execute("select nextval('pgbaton.job_id_seq') from generate_series(1, 128)")
        self.sizes[dimension] = size

    def grow_list(self, kind: str, state: str, size: int) -> None:
        """Fills a queue up to `size` jobs in that state, and notes the values of its calls."""
        set_up, options = KINDS[kind]
        first = self.sizes["ids"] + 1
        values = self.lists[kind, state]
        values.update(queue=f"'{kind}_{state}'::text", size=str(size), options=options)

        def run(statement: str) -> list[Any]:
            return [row[0] for row in self.conn.execute(completed(statement, values))]

        if first == 1:
            run(set_up)
        if state == "new":
            return
        if state == "claimed" and first > 1:
            run("select pgbaton.release_jobs(<ids>, <token>)")
        ids = run(f"select job_id from pgbaton.enqueue_jobs(<queue>, {jobs(first)})")
        values["ids"] = f"{values['ids']} || array{ids}" if first > 1 else f"array{ids}::bigint[]"
        if state != "ready":
            tokens = run(
                "select lease_token from pgbaton.claim_job_batch(<queue>, array[<queue>], batch_size => <size>)"
            )
            assert len(tokens) == (size if state == "claimed" else len(ids))
            values["token"] = str(tokens[0])
        if state == "failed":
            run(f"select pgbaton.fail_jobs(array{ids}, array{ids}::text[], <token>)")
        elif state == "completed":
            run("select pgbaton.complete_claim(<token>)")

    def calls(self) -> dict[str, Call]:
        """By name. A name starts with that of the function or view."""
        queues = [f"q{n + 1}" for n in range(self.sizes["queues"])]
        types = [f"type{n + 1}" for n in range(self.sizes["job types"])]
        waits = {"max_wait": "1 hour", "min_jobs": 5}
        values = self.values | {
            "queues": f"array{queues}",
            "types": f"array{types}",
            "by_queue": literal([{"queue": q, "job_type": t} for q in queues for t in ("", q)]),
            "by_type": literal([{"queue": q, "job_type": t} for q in "sf" for t in types]),
            "lists": literal([{"queue": "s", "job_type": t, **waits} for t in types]),
        }
        plain = {name: call.statement for name, call in recipes.calls().items()} | MORE
        found = {name: Call(completed(statement, values)) for name, statement in plain.items()}
        for (kind, state), values in self.lists.items():
            for name, call in LISTS[state].items():
                found[f"{name} ({kind})"] = Call(completed(f"select pgbaton.{call}", values), True)
        return found


def start_incident(conn: Connection, size: int) -> dict[str, Call]:
    """Brings a database that has `size` of each dimension into the bad state; returns its reads."""
    values = {"size": str(size), "queues": f"array{[f'late{n + 1}' for n in range(size)]}"}
    for statement in INCIDENT:
        each = f"from generate_series(1, {size}) as n"
        conn.execute(completed(statement.replace("{each}", each), values))
    [(ids,)] = conn.execute(f"select {LATE_JOBS}")
    values |= {"late_jobs": f"array{ids[::5]}", "last_job": str(ids[-1])}
    return {call: Call(completed(f"select pgbaton.{call}", values)) for call in MONITORING}


def literal(value: object) -> str:
    return f"'{json.dumps(value)}'"
