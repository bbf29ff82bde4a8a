-- The queues that a claim may search again after leasing these spans (null: none). It leaves out the limited queues
-- among those of the spans: another job of one of their keys may have become claimable since, and a claim takes only
-- one job of a key.
create or replace function pgbaton._remaining_queues(queue_ids integer[], limited_ids integer[], spans pgbaton.span[])
returns integer[]
language plpgsql immutable
as $$
begin
    return case
        when spans is null then queue_ids
        else array(
            select i.id from unnest(queue_ids) as i (id)
            where i.id <> all (limited_ids) or i.id <> all (array(select s.queue_id from unnest(spans) as s))
        )
    end;
end;
$$;
