-- Takes this minute's samples for queue_history. names: queue ids.
create or replace function pgbaton._maintain_sample_queues(at timestamptz, names text[] default null)
returns jsonb
language plpgsql volatile
as $$
begin
    if names is null then
        return jsonb_build_object('rows', pgbaton._queues_to_sample(null, at)::text[]);
    end if;
    perform pgbaton._sample_queues(names::integer[]);
    return jsonb '{}';
end;
$$;
