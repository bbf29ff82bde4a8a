-- One pass of _detach_jobs: locks the qualifying spans that contain the ids, in id order, deletes them and inserts what
-- remains of them. Returns the detached pieces. It misses a span that changed while it waited for the lock.
-- is_one_by_one: see _insert_remainder.
create or replace function pgbaton._detach_pass(
    job_ids bigint[], states pgbaton.job_state[], is_fenced boolean, lease_token bigint, allowed_queue_ids integer[],
    is_one_by_one boolean
)
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_pieces pgbaton.span[];
    v_los bigint[];
    v_his bigint[];
    v_is_partial boolean;
    -- The spans to delete from each table, by the end that is indexed there.
    v_parent_los bigint[];
    v_leased_los bigint[];
    v_ready_his bigint[];
begin
    with found as materialized (
        -- Unlocked and by id only: a condition on the state could make the planner read that state's whole index.
        select r.first, r.last, f.lo, f.hi
        from pgbaton._id_runs(job_ids) as r
        cross join lateral (
            select s.lo, s.hi from pgbaton.span as s
            where pgbaton._overlaps(s.lo, s.hi, r.first, r.last)
            offset 0
        ) as f
    ), pieces as materialized (
        select l.*, greatest(l.lo, f.first) as piece_lo, least(l.hi, f.last) as piece_hi
        from (select o.* from found as o order by o.lo) as f
        -- One lookup for each span. ready_span is indexed by hi and the others by lo, and a single lookup with two
        -- arrays would compare every span with every entry.
        cross join lateral (
            select
                s.lo, s.hi, s.tableoid::regclass as source,
                pgbaton._span_part(s, greatest(s.lo, f.first), least(s.hi, f.last)) as piece
            from pgbaton.span as s
            where s.lo = f.lo and s.hi = f.hi
                and pgbaton._is_detachable(s, states, is_fenced, _detach_pass.lease_token, allowed_queue_ids)
            for update
        ) as l
    )
    select
        array_agg(p.piece order by p.piece_lo),
        array_agg(p.lo order by p.piece_lo),
        array_agg(p.hi order by p.piece_lo),
        bool_or(p.piece_lo > p.lo or p.piece_hi < p.hi),
        array_agg(p.lo) filter (where p.source = 'pgbaton.span'::regclass),
        array_agg(p.lo) filter (where p.source = 'pgbaton.leased_span'::regclass),
        array_agg(p.hi) filter (where p.source = 'pgbaton.ready_span'::regclass)
    into v_pieces, v_los, v_his, v_is_partial, v_parent_los, v_leased_los, v_ready_his
    from pieces as p;

    if v_pieces is null then
        return '{}';
    end if;
    if v_parent_los is not null then
        delete from only pgbaton.span as s where s.lo = any (v_parent_los);
    end if;
    if v_leased_los is not null then
        delete from pgbaton.leased_span as s where s.lo = any (v_leased_los);
    end if;
    if v_ready_his is not null then
        delete from pgbaton.ready_span as s where s.hi = any (v_ready_his);
    end if;
    if v_is_partial then
        perform pgbaton._insert_remainder(v_pieces, v_los, v_his, is_one_by_one);
    end if;
    return v_pieces;
end;
$$;
