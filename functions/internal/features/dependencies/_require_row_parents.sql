-- _require_parents for the rows of a bulk write; the message names the first row that has the unknown parent. If
-- child_ids is given, rows that were not enqueued (null) are not checked, nor are parents among these new jobs.
create or replace function pgbaton._require_row_parents(
    waits jsonb[], row_nos bigint[] default null, child_ids bigint[] default null
)
returns void
language plpgsql volatile
as $$
begin
    if waits is not null then
        perform pgbaton._require_parents(
            array(
                select distinct p.id::bigint
                from unnest(waits, child_ids) as w (wait, child_id)
                cross join lateral jsonb_array_elements_text(w.wait -> 'after') as p (id)
                where (child_ids is null or w.child_id is not null)
                    and p.id::bigint not in (select unnest(array_remove(child_ids, null)))
            ),
            waits, row_nos
        );
    end if;
end;
$$;
