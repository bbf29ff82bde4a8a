-- Locks the given number of sleepers to wake, longest idle first, and returns the others with their ranks as standbys.
-- Only live sleepers that take turns can stand by. If too few rows can be locked there are none, so all are woken.
-- is_per_filter: choose that many for each distinct filter.
create or replace function pgbaton._choose_standbys(
    sleepers pgbaton.sleeper[], workers bigint, is_per_filter boolean, at timestamptz, out ids bigint[],
    out ranks integer[]
)
language plpgsql volatile
as $$
declare
    v_group bigint[];
    v_chosen bigint[];
begin
    ids := '{}';
    ranks := '{}';
    for v_group in
        -- The worker that registered last is the most likely to be alive, so it is the first standby.
        select array_agg(s.id order by s.id desc) from unnest(sleepers) as s
        where s.takes_turns and s.asleep_until > at - interval '1 second' and s.announced_at is null
        group by case when is_per_filter then row(s.queue_ids, s.job_types, s.types_by_queue, s.tags)::text end
        having count(*) > workers
    loop
        -- A locked row belongs to a worker that another transaction is waking, or that is registering.
        v_chosen := array(
            select s.id from pgbaton.sleeper as s
            where s.id = any (v_group)
            order by s.asleep_at, s.id
            limit workers
            for update skip locked
        );
        continue when cardinality(v_chosen) < workers;
        ids := ids || array(select g from unnest(v_group) as g where g <> all (v_chosen));
        ranks := ranks || array(select generate_series(1, cardinality(v_group) - cardinality(v_chosen)));
    end loop;
end;
$$;
