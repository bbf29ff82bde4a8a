"""Every public read keeps its stated cost under each policy, and is not compiled with JIT on."""

import json
import re

import world
from public_api import ENTRIES
from recipes import calls
from test_bounds import Counter, Databases, completed, given, limits, measured, too_much

BACKLOG = 1_600
"""Rows in each state: more than a call that is about ten rows may read."""
JIT_ABOVE_COST = 100_000
QUEUE = re.compile(r"""(?<=['"{])[sf](?=['"}])""")
SCANS_OF_VIEWS = {"live_jobs of a queue", "finished_jobs of a queue", "jobs all jobs"}
"""A view cannot turn JIT off, and these read whole tables."""


class CompileCounter(Counter):
    """Goes by the estimated cost, so it also works on a server that was built without JIT."""

    def __init__(self, conn):
        super().__init__(conn)
        self.compiled = set()
        conn.execute("set jit = on")
        conn.execute("set auto_explain.log_settings = on")

    def note(self, diagnostic):
        super().note(diagnostic)
        if self.plans and '"jit": "off"' not in self.plans[-1]:
            plan = json.loads(self.plans[-1])
            if plan["Plan"]["Total Cost"] > JIT_ABOVE_COST:
                self.compiled.add("compiled: " + " ".join(plan["Query Text"].split())[:120])


def reads(conn):
    rows = conn.execute(
        "select proname::text from pg_proc"
        " where pronamespace = 'pgbaton'::regnamespace and provolatile <> 'v'"
    )
    names = {name for (name,) in rows} | {
        name
        for name, entry in ENTRIES.items()
        if entry.get("only_reads") or entry.get("view") or entry.get("role") == "monitor"
    }
    return {
        name: call
        for name, call in calls().items()
        if call.of in names and call.statement.startswith("select") and name not in SCANS_OF_VIEWS
    }


def add_backlog(conn, policy):
    """A queue named after the policy, with many delayed, ready and waiting jobs."""

    def enqueue(prefix, count=BACKLOG, run_at=None):
        conn.execute(
            "select count(*) from pgbaton.enqueue_batch(%s, %s::jsonb[], %s, run_at => %s)",
            [policy, ["1"] * count, [f"{prefix} {n}" for n in range(count)], run_at],
        )

    conn.execute("select pgbaton.create_queue(%s, %s, max_attempts => 1)", [policy, policy])
    if policy == "standard":
        conn.execute("select pgbaton.set_fifo_mode('standard', false)")
    enqueue("ended", 40)
    world.fail(conn, policy, 40, 20)
    enqueue("delayed", run_at="2030-04-01")
    enqueue("ready")
    if policy in ("fifo", "singleton"):
        enqueue("ready")
    conn.execute("select pgbaton.set_queue_limits(%s, max_running => 5)", [policy])


def faults(counter, policies):
    """Makes each read, and repeats those that name a queue for the queue of each policy."""
    conn = counter.conn
    values, about = given(conn), limits(conn, "none")
    statements = {}
    for name, call in reads(conn).items():
        statements[name] = completed(call.statement, values)
        for policy in policies if QUEUE.search(call.statement) else []:
            variant = f"{name} ({policy})"
            statements[variant] = completed(QUEUE.sub(policy, call.statement), values)
            about[variant] = about[name]
    return too_much(measured(counter, statements, [1]), about) + sorted(counter.compiled)


def test_each_read_stays_within_its_bound(make_database, template):
    with Databases(make_database, template, world.Sizes(300, 30, 6, 30, 12, 6)).none() as conn:
        counter = CompileCounter(conn)
        found = {"new": faults(counter, [])}
        [(policies,)] = conn.execute("select enum_range(null::pgbaton.queue_policy)::text[]")
        for policy in policies:
            add_backlog(conn, policy)
        found["without statistics"] = faults(counter, policies)
        world.analyze_as_autovacuum(conn)
        found["analyzed"] = faults(counter, policies)
    assert not any(found.values()), json.dumps(found, indent=2)
