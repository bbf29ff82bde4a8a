create or replace function pgbaton._without_undeliverable(holders pgbaton.span[], reserved pgbaton.span[])
returns pgbaton.span[]
language plpgsql volatile
as $$
declare
    v_first_day date;
    v_last_day date;
    v_keys text[];
begin
    select min(s.day), max(s.day) into v_first_day, v_last_day from unnest(holders || reserved) as s;
    select array_agg(s.singleton_key) into v_keys from unnest(holders || reserved) as s
    where exists (
        select from pgbaton.job as j
        where j.day = s.day and j.day between v_first_day and v_last_day and j.id between s.lo and s.hi
            and not pgbaton._is_deliverable(j.payload)
        offset 0
    );
    if v_keys is null then
        return reserved;
    end if;
    update only pgbaton.span as s set lease_token = null
    where s.lo = any (array(select r.lo from unnest(reserved) as r where r.singleton_key = any (v_keys)));
    return array(select r::pgbaton.span from unnest(reserved) as r where r.singleton_key <> all (v_keys));
end;
$$;
comment on function pgbaton._without_undeliverable(pgbaton.span[], pgbaton.span[]) is
'Dissolves new key batches of one queue that contain an undeliverable payload, so that no batch has a gap.';
