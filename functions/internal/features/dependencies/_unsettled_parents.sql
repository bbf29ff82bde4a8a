-- The parents named by the first 1000 events from the id unsettled_from on, whose children the next claim may release
-- or cancel.
create or replace function pgbaton._unsettled_parents(unsettled_from bigint)
returns bigint[]
language plpgsql volatile
as $$
begin
    if unsettled_from is null then
        return '{}';
    end if;
    return array(
        select r.parent_id from (
            select n.parent_id from pgbaton.baton_release as n where n.id >= unsettled_from order by n.id limit 1000
        ) as r
        where r.parent_id is not null
    );
end;
$$;
