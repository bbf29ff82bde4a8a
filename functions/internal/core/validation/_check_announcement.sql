-- Checks the arguments of claim_announced that other claims do not have. Raises 22004 or 2202E.
create or replace function pgbaton._check_announcement(filter_id bigint, lane_ids integer[])
returns void
language plpgsql immutable parallel safe
as $$
begin
    perform pgbaton._check_flat('lane_ids', array_ndims(lane_ids));
    if filter_id is null or lane_ids is null or array_position(lane_ids, null) is not null then
        raise exception using
            errcode = 'null_value_not_allowed',
            message = case when filter_id is null then 'filter_id is null' else 'lane_ids is or contains a null' end,
            hint = 'Pass the filter_id with which the worker registered, and the lanes of its notifications.';
    end if;
end;
$$;
