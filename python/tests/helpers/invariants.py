"""What must hold of the tables of pgbaton whenever nobody has a transaction open."""

from __future__ import annotations

from typing import Any, LiteralString

import psycopg

# Each query returns the rows that break its rule.
RULES: dict[str, LiteralString] = {
    "live spans do not overlap": """
        select n.* from (
            select s.lo, s.hi, lead(s.lo) over (order by s.lo) as next_lo from pgbaton.span as s
        ) as n
        where n.next_lo <= n.hi
    """,
    "a span stands for 1 to 64 jobs, with a key for one unless they wait and never ran": """
        select s.lo, s.hi, s.state, s.singleton_key from pgbaton.span as s
        where s.hi < s.lo or s.hi - s.lo >= 64 or (
            s.singleton_key is not null and s.hi > s.lo
            and (s.state <> 'waiting' or s.claimed_at is not null or s.attempt > 0)
        )
    """,
    "only what waits to run is ready": """
        select s.lo, s.hi, s.state, s.ready from pgbaton.span as s
        where s.ready and s.state not in ('pending', 'retry', 'unknown_retry')
    """,
    "no two jobs of a key stand at the same place": """
        select n.* from (
            select s.lo, s.hi, s.key_position, lead(s.lo) over w as next_lo,
                lead(s.key_position) over w as next_place
            from pgbaton.span as s
            where s.key_position is not null
            window w as (partition by s.queue_id, s.singleton_key order by s.key_position, s.lo)
        ) as n
        where n.next_place <= n.key_position + (n.hi - n.lo)
    """,
    "a span stands where its state and the policy of its queue say": """
        select s.lo, s.hi, s.tableoid::regclass, s.state, s.ready, q.policy
        from pgbaton.span as s
        inner join pgbaton.queue as q on q.id = s.queue_id
        where s.ready and (q.policy = 'standard')
            <> (s.tableoid = 'pgbaton.ready_span'::regclass)
            or (not s.ready and s.tableoid = 'pgbaton.ready_span'::regclass)
            or (s.tableoid = 'pgbaton.leased_span'::regclass
                and (s.lease_until is null or q.policy <> 'standard'))
    """,
    "a job lives in exactly one place": """
        select coalesce(j.id, p.id), count(p.id) from pgbaton.job as j
        full join (
            select g.id from (
                select lo, hi from pgbaton.span
                union all select lo, hi from pgbaton.job_history
                union all select unnest(c.los), unnest(c.his) from pgbaton.spark_chunk as c
            ) as s cross join lateral generate_series(s.lo, s.hi) as g (id)
        ) as p on p.id = j.id
        -- Of a queue that was dropped what ended goes with its day.
        where p.id is not null or exists (select from pgbaton.lane as l where l.id = j.lane_id)
        group by j.id, p.id having count(j.id) <> 1 or count(p.id) <> 1
    """,
    "a span stands for jobs that exist, of its lane, day and key": """
        select s.lo, s.hi from pgbaton.span as s
        where s.hi - s.lo + 1 <> (
            select count(*) from pgbaton.job as j
            where j.day = s.day and j.id between s.lo and s.hi and j.lane_id = s.lane_id
                and j.singleton_key is not distinct from nullif(s.singleton_key, '')
        )
    """,
    "in a FIFO queue whoever is neither waiting nor let go holds its key": """
        select s.lo, s.state, s.held_key from pgbaton.span as s
        inner join pgbaton.queue as q on s.queue_id = q.id
        where q.policy not in ('singleton', 'stately') and s.held_key is distinct from case
            when q.policy = 'fifo' and s.state <> 'waiting'
                and (s.state <> 'failed' or q.on_exhausted = 'block') then s.singleton_key
        end
        -- Cancelled while it was reserved in a key batch.
        and not (s.state = 'cancelling' and s.lease_token >= pgbaton._first_key_batch_token())
        -- Dead letters from before the queue began to block do not take their keys back.
        and not (s.state = 'failed' and s.held_key is null and q.is_reordered)
        -- The next claim has those that failed let go of their keys.
        and not (s.state = 'failed' and exists (
            select from pgbaton.baton_release as r
            where r.queue_id = s.queue_id and pgbaton._event_kind(r) = 'failed holders'
        ))
    """,
    "of the policies singleton and stately whoever runs or may run holds its key": """
        select s.lo, s.state, s.held_key from pgbaton.span as s
        where s.policy in ('singleton', 'stately') and (
            -- Or runs beside the holder, under a key_limit.
            (s.held_key is null and coalesce(s.slot >= -100, true)
                and (s.ready or s.state in ('active', 'cancelling')))
            or (s.held_key is not null and s.state in ('waiting', 'failed'))
            or s.held_key <> s.singleton_key
        )
    """,
    "a key has one holder": """
        select queue_id, held_key from pgbaton.span where held_key is not null
        group by queue_id, held_key having count(*) > 1
    """,
    "a key with waiting jobs has a holder or a release row": """
        select w.lo, w.singleton_key from pgbaton.span as w
        where w.state = 'waiting' and not exists (
            select from pgbaton.span as h
            where h.queue_id = w.queue_id and h.held_key = w.singleton_key
        ) and not pgbaton._is_at_key_limit(w.queue_id, w.singleton_key) and not exists (
            select from pgbaton.baton_release as r
            where r.queue_id = w.queue_id and r.singleton_key = w.singleton_key
        ) and (w.queue_id, w.singleton_key) not in (
            select d.queue_id, d.singleton_key from pgbaton.deferred_release as d
        )
    """,
    "a release row stands for each deferred one": """
        select queue_id, blockers from pgbaton.deferred_release
        except select queue_id, blockers from pgbaton.baton_release
    """,
    "a key has both lock rows or neither": """
        select queue_id, singleton_key
        from pgbaton.key_lock as k full join pgbaton.baton_lock as b using (queue_id, singleton_key)
        where k.queue_id is null or b.queue_id is null
    """,
    "a span takes of its key what its state says": """
        select s.lo, s.policy, s.state, s.held_key, s.slot from pgbaton.span as s
        where s.slot is distinct from
            pgbaton._slot(s.policy, s.state, s.claimed_at, s.attempt, s.held_key, s.lo)
            and not (coalesce(s.slot < -100, false) and s.held_key is null
                and s.policy = 'singleton' and s.state in ('active', 'cancelling'))
    """,
    "each job that runs has a place under the limit of its queue, and nobody else has": """
        select l.queue_id, l.size, u.places, r.jobs from pgbaton.queue_limit as l
        cross join lateral (
            select count(*) filter (where p.used > 0) as places
            from pgbaton._permits(l, pgbaton._now()) as p
        ) as u
        cross join lateral (
            select coalesce(sum(s.hi - s.lo + 1), 0) as jobs from pgbaton.held_span as s
            where s.queue_id = l.queue_id
        ) as r
        where l.kind = 'running' and u.places <> r.jobs
    """,
    "a tenant's lane with a claimable job has a turn, unless the tenant is at max_running": """
        select l.id, l.tenant from pgbaton.lane as l
        where l.tenant <> '' and exists (
            select from pgbaton.claimable_span as s
            where s.lane_id = l.id
                -- The sweep adds the turn of a job that committed behind the watermark.
                and s.position >= (
                    select h.start
                    from pgbaton._tenant_lane_head(l.id, pgbaton._event_watermark()) as h
                )
        ) and l.id not in (
            select lane_id from pgbaton.turn union all select lane_id from pgbaton.deferred_turn
            union all select unnest(lane_ids) from pgbaton.joint_turn
        ) and not exists (
            select from pgbaton._running_tenants(l.queue_id) as r,
                pgbaton._tenant_limit(l.queue_id, l.tenant) as m
            where r.tenant = l.tenant and r.jobs >= m.max_running
        )
    """,
    "each running job counts against the max_running of its tenant": """
        select q.name, r.tenant from pgbaton.queue as q, pgbaton._running_tenants(q.id) as r,
            pgbaton._tenant_limit(q.id, r.tenant) as m
        where m.max_running is not null
            and not r.lease_tokens <@ (pgbaton._tenant_usage(q.id, r.tenant)).lease_tokens
    """,
    "who may start of a key has a place under its limit": """
        select s.lo, s.state from pgbaton.span as s
        where s.policy = 'singleton' and s.held_key is not null
            and s.state not in ('active', 'cancelling')
            and pgbaton._is_at_key_limit(s.queue_id, s.singleton_key)
    """,
    "ready means claimable; what is not ready waits for its time": """
        select s.lo, s.state, s.ready, s.run_at from pgbaton.span as s
        where (s.ready and coalesce(s.run_at > pgbaton._now(), false))
            or (not s.ready and s.state in ('pending', 'retry', 'unknown_retry')
                and s.run_at is null and not exists (
                    select from pgbaton.paused_key as p
                    where p.queue_id = s.queue_id and p.singleton_key = s.held_key
                    -- Or its key was resumed, and the next claim makes it ready.
                    union all select from pgbaton.baton_release as r
                    where r.queue_id = s.queue_id and r.singleton_key = s.held_key
                ))
    """,
    "no job is ahead of its key's holder, where the search for the next one starts": """
        select s.lo, s.state from (
            select n.*, min(n.key_position) filter (where n.held_key is not null)
                over (partition by n.queue_id, n.singleton_key) as holder_position
            from only pgbaton.span as n
        ) as s
        where s.key_position < s.holder_position and exists (
            select from pgbaton.queue as q
            where q.id = s.queue_id and q.policy = 'fifo' and q.on_exhausted = 'block'
                and not q.is_reordered
        ) and s.lo not in (select a.job_id from pgbaton.audit as a where a.action = 'set_aside')
    """,
    "a failed job has a span of its own and waits for no time": """
        select s.lo, s.hi, s.ready, s.run_at from pgbaton.span as s
        where s.state = 'failed' and (s.hi > s.lo or s.ready or s.run_at is not null)
    """,
    "only a leased span has a token, or one that was recovered or reserved": """
        select s.lo, s.state, s.lease_token, s.lease_until from pgbaton.span as s
        where (s.state in ('active', 'cancelling')) <> (s.lease_until is not null)
            or (s.lease_until is not null and s.lease_token is null)
            or (s.lease_token is not null
                and not (s.state = 'waiting' and s.lease_token >= pgbaton._first_key_batch_token())
                and s.state not in ('active', 'cancelling', 'unknown_retry'))
    """,
}

# Not in RULES: it needs a claim or a maintenance run to have passed since the last change.
UNREACHABLE: LiteralString = """
    select s.lo, s.position from pgbaton.span as s
    where s.ready and s.position < (
        select max(w.value) from pgbaton.watermark as w
        where w.kind = 'lane' and w.lane_id = s.lane_id
    ) and not exists (
        select from pgbaton.rewind as r
        where r.lane_id = s.lane_id and r.position <= s.position
    )
"""


def assert_rules(conn: psycopg.Connection[Any], rules: dict[str, LiteralString]) -> None:
    """Fails with the first rule that does not hold and the rows that break it."""
    # One statement: the matrices check the rules after each of their cells.
    lists = ", ".join(f"array(select r::text from ({q}) as r)" for q in rules.values())  # noqa: S608
    found = conn.execute(f"select {lists}").fetchone()
    for rule, broken in zip(rules, found, strict=True):
        assert not broken, f"{rule}: broken by {broken}"


def assert_sound(conn: psycopg.Connection[Any]) -> None:
    conn.execute("set jit = off")  # compiling these takes longer than running them
    assert_rules(conn, RULES)


def empty_public(conn: psycopg.Connection[Any]) -> None:
    """Leaves nothing of earlier tests in schema public."""
    conn.execute("""
        drop schema public cascade;
        create schema public authorization pg_database_owner;
        grant usage on schema public to public;
    """)


def empty(conn: psycopg.Connection[Any]) -> None:
    """Leaves tables without rows and sequences at their start."""
    conn.execute("""
        do $$
        declare
            v_table regclass;
        begin
            for v_table in
                select c.oid from pg_class as c
                where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r'
                order by c.relname = 'queue'  -- the others refer to it
            loop
                execute format('delete from %s', v_table);
            end loop;
            perform setval(s.seqrelid, s.seqstart, false) from pg_sequence as s
            inner join pg_class as c on c.oid = s.seqrelid
            where c.relnamespace = 'pgbaton'::regnamespace;
            -- As an installation does.
            perform setval('pgbaton.token_epoch_seq', pgbaton._server_epoch() + 1);
        end
        $$
    """)
