-- Returns the pieces of these deleted spans that job_ids names, and inserts the rest again. job_ids is sorted and
-- distinct, and includes the first job of each span.
create or replace function pgbaton._take_from_spans(spans pgbaton.span[], job_ids bigint[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_pieces pgbaton.span[];
    v_los bigint[];
    v_his bigint[];
begin
    select array_agg(p.piece), array_agg(p.lo), array_agg(p.hi) into v_pieces, v_los, v_his
    from (
        select pgbaton._span_part(s, r.first, r.last) as piece, s.lo, s.hi
        from unnest(spans) as s
        cross join lateral pgbaton._id_runs(job_ids[width_bucket(s.lo, job_ids) : width_bucket(s.hi, job_ids)]) as r
        order by r.first
    ) as p;
    perform pgbaton._insert_remainder(v_pieces, v_los, v_his, false);
    return v_pieces;
end;
$$;
