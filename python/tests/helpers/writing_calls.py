"""One or more ways to make each public call that writes, for matrices of calls.

A scene is a queue with a key in each state (see `SCENE`). The calls are the `writes` of
pgtap/public_api.toml; `test_every_call_that_writes_has_a_recipe` fails if a function has none.
"""

from __future__ import annotations

from typing import Any

import psycopg
from public_api import ENTRIES, by_name

# The keys of a scene and what their jobs do in a FIFO queue; other policies have what they allow.
#   idle    nothing            run    one is running, one waits     next  one may run, one waits
#   dead    one failed, one waits     later  one is retried in an hour, one waits
#   paused  one would run, one waits  stop   one is being cancelled   held  as run, and paused
SCENE = """
create function public.scene(
    queue text, policy pgbaton.queue_policy, blocks boolean, tenants text default ''
)
returns jsonb language plpgsql as $$
declare
    v_ids jsonb;
    v_key text;
    v_run record;
    v_dead record;
    v_later record;
    v_stop record;
    v_held record;
    v_first record;
    v_second record;
begin
    perform pgbaton.create_queue(
        queue, policy, (case when blocks then 'block' else 'continue' end)::pgbaton.on_exhausted,
        retry_backoff => false, retry_delay => '0', lease => '1 hour'
    );
    perform pgbaton.create_queue(queue || ' beside');
    if policy = 'standard' then
        perform pgbaton.set_fifo_mode(queue, false);
    end if;
    if tenants <> '' then
        perform pgbaton.set_tenant_mode(queue);
    end if;
    if tenants = 'a full tenant' then
        perform pgbaton.set_tenant_limits(queue, null, 3 + (policy = 'stately')::integer);
    end if;
    v_ids := jsonb_build_object(
        'queue', queue, 'beside', queue || ' beside', 'worker', 'w ' || queue,
        'twice', null, 'twice_token', null, 'again', null
    );
    foreach v_key in array array['run', 'dead', 'later', 'stop', 'held'] loop
        perform pgbaton.enqueue_job(
            queue, '1', singleton_key => v_key, tags => array[v_key],
            dedup_id => case when v_key = 'dead' then 'row' end
        );
    end loop;
    select * into v_run
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{run}');
    select * into v_dead
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{dead}');
    perform pgbaton.fail_job(v_dead.id, 'no', v_dead.lease_token, false);
    select * into v_later
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{later}');
    perform pgbaton.fail_job(v_later.id, 'no', v_later.lease_token, true, '1 hour');
    select * into v_stop
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{stop}');
    perform pgbaton.cancel_jobs(job_ids => array[v_stop.id]);
    select * into v_held
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{held}');
    v_ids := v_ids || jsonb_build_object(
        'run', v_run.id, 'token', v_run.lease_token, 'dead', v_dead.id, 'later', v_later.id,
        'stop', v_stop.id, 'stop_token', v_stop.lease_token,
        'held', v_held.id, 'held_token', v_held.lease_token,
        'next', pgbaton.enqueue_job(queue, '1', singleton_key => 'next', dedup_id => 'next'),
        'paused', pgbaton.enqueue_job(queue, '1', singleton_key => 'paused'),
        'behind', (
            select e.job_id
            from pgbaton.enqueue_jobs(queue, '[{"payload": 2, "singleton_key": "next"}]') as e
        )
    );
    perform pgbaton.enqueue_jobs(queue, (
        select jsonb_agg(jsonb_build_object('payload', 2, 'singleton_key', k))
        from unnest(array['run', 'dead', 'later', 'paused', 'held']) as k
    ));
    if policy in ('fifo', 'singleton', 'stately') then
        perform pgbaton.pause_key(queue, 'paused'), pgbaton.pause_key(queue, 'held');
    end if;
    if policy = 'stately' then
        -- One runs for the second time while another one that was tried waits in line.
        perform pgbaton.enqueue_job(queue, '1', singleton_key => 'twice', tags => '{twice}');
        select * into v_first
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{twice}');
        perform pgbaton.fail_job(v_first.id, 'no', v_first.lease_token, true, '1 hour');
        perform pgbaton.enqueue_job(queue, '2', singleton_key => 'twice', tags => '{twice}');
        select * into v_second
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{twice}');
        perform pgbaton.fail_job(v_second.id, 'no', v_second.lease_token);
        update pgbaton.span as s set run_at = clock_timestamp() where s.lo = v_first.id;
        perform set_config('pgbaton.tended_at', '', false);
        select * into v_first
    from pgbaton.claim_job_batch('w ' || queue, array[queue], tags => '{twice}');
        v_ids := v_ids || jsonb_build_object(
            'twice', v_first.id, 'twice_token', v_first.lease_token, 'again', v_second.id
        );
        perform pgbaton.retry_job(queue, v_second.id);
    end if;
    if tenants = 'a paused tenant' then
        perform pgbaton.pause_tenant(queue, 'default', '1 hour');
    end if;
    if tenants like 'a %' then  -- its lanes leave their rings
        perform pgbaton.claim_job_batch('w ' || queue, array[queue]);
    end if;
    if tenants like '%many types' then  -- a claim joins the turns of the tenant's lanes
        if tenants like 'limited %' then
            perform pgbaton.set_tenant_limits(queue, null, 5 + (policy = 'stately')::integer);
        end if;
        perform pgbaton.enqueue_job(
            queue, '1', singleton_key => 'typed ' || n, job_type => 'type ' || n % 3,
            tags => array['tag ' || n % 2]
        )
        from generate_series(1, 6) as n;
        perform pgbaton.claim_job_batch(
            'typed', array[queue], '{type 0, type 1, type 2}', batch_size => 1
        );
    end if;
    perform pgbaton.enqueue_job(queue || ' beside', '1', dedup_id => 'known');
    perform pgbaton.subscribe(queue, 'topic of ' || queue);
    perform pgbaton.create_schedule(
        'schedule of ' || queue, queue, '0 0 1 1 *', singleton_key => 'next'
    );
    perform pgbaton.spark_stage(
        'run of ' || queue, v_attempt.id, 0, 0, queue, '{3,4}'::jsonb[], '{idle,next}'
    ) from (select md5(queue)::uuid as id) as v_attempt;
    return v_ids || jsonb_build_object('attempt', md5(queue)::uuid);
end
$$;
"""

SCENE += """
create function public.clear() returns void language plpgsql as $$
declare
    v_table regclass;
begin
    for v_table in
        select c.oid from pg_class as c
        where c.relnamespace = 'pgbaton'::regnamespace and c.relkind = 'r'
            and c.relname <> 'watermark'
        order by c.relname = 'queue'  -- the others refer to it
    loop
        execute format('delete from %s', v_table);
    end loop;
end
$$;
"""

# By function, what tells the ways apart and the call. %(n)s is payload 5 in the first call of a
# pair, and 6 in the second.
RECIPES = {
    name: {way: write["call"] for way, write in by_name(entry["writes"]).items()}
    for name, entry in ENTRIES.items()
    if entry.get("writes")
}

# Ends all that is left of a scene, as workers and an operator would, and returns what was
# completed: an array of [key, payload] in that order. Each call is a transaction of its own.
DRAIN = """
create procedure public.drain(queues text[], inout completed jsonb)
language plpgsql as $$
declare
    v_queue text;
    v_row record;
    v_claimed jsonb;
    v_twice text;
    v_token bigint;
    v_ids integer[] := array(select q.id from pgbaton.queue as q where q.name = any (queues));
begin
    completed := '[]';
    queues := array(select q.name from pgbaton.queue as q where q.name = any (queues));
    foreach v_queue in array queues loop
        perform pgbaton.resume_queue(v_queue);
        perform pgbaton.resume_tenant(v_queue, t.name) from pgbaton.list_tenants(v_queue) as t;
        perform pgbaton.resume_key(v_queue, k.singleton_key) from pgbaton.paused_key as k
        where k.queue_id = (select q.id from pgbaton.queue as q where q.name = v_queue);
        commit;
        perform pgbaton.reset_running_jobs(v_queue);
        commit;
    end loop;
    update pgbaton.span as s set run_at = clock_timestamp() - interval '1 ms'
    where s.run_at > clock_timestamp() and s.queue_id = any (v_ids);
    update pgbaton.job_wait as w set run_at = clock_timestamp() - interval '1 ms'
    where w.run_at > clock_timestamp() and w.queue_id = any (v_ids);
    commit;
    for i in 1 .. 30 loop
        exit when queues = '{}';
        select jsonb_agg(jsonb_build_array(c.singleton_key, c.payload)), min(c.lease_token)
        into v_claimed, v_token
        from pgbaton.claim_job_batch('drain', queues, batch_size => 100) as c;
        commit;
        if v_claimed is null then
            select q.name as queue, s.lo into v_row
            from pgbaton.span as s inner join pgbaton.queue as q on q.id = s.queue_id
            where s.state = 'failed' and q.name = any (queues) limit 1;
            exit when not found;
            perform pgbaton.skip_job(v_row.queue, v_row.lo);
            commit;
            continue;
        end if;
        select c.item ->> 0 into v_twice from jsonb_array_elements(v_claimed) as c (item)
        where c.item ->> 0 is not null and exists (
            select from pgbaton.queue as q where q.name = any (queues) and q.policy = 'fifo'
        )
        group by 1 having count(*) > 1;
        if v_twice is not null then
            raise exception 'one claim has several jobs of key %: %', v_twice, v_claimed;
        end if;
        perform pgbaton.complete_claim(v_token);
        commit;
        completed := completed || v_claimed;
    end loop;
    if exists (select from pgbaton.span as s where s.queue_id = any (v_ids)) then
        raise exception 'not drained: %', (
            select jsonb_agg(to_jsonb(s)) from pgbaton.span as s where s.queue_id = any (v_ids)
        );
    elsif exists (select from pgbaton.baton_release as r where r.queue_id = any (v_ids)) then
        raise exception 'a baton lies about';
    end if;
end
$$;
"""

LEFT_OUT = {name for name, entry in ENTRIES.items() if entry.get("only_reads")}


def writing_functions(conn: psycopg.Connection[Any]) -> set[str]:
    """The public functions that may write."""
    found = conn.execute(
        "select distinct p.proname from pg_proc as p"
        " where p.pronamespace = 'pgbaton'::regnamespace and p.provolatile = 'v'"
        " and p.proname !~ '^_' and p.prorettype <> 'trigger'::regtype"
    ).fetchall()
    return {name for (name,) in found}


def calls() -> list[tuple[str, str]]:
    """Each way to call each function: what it is and its statement."""
    return [
        (f"{function} {way}".strip(), statement)
        for function, ways in RECIPES.items()
        for way, statement in ways.items()
    ]
