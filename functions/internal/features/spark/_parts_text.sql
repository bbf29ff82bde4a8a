-- Describes the partitioning of a run, for error messages.
create or replace function pgbaton._parts_text(parts integer)
returns text
language sql immutable parallel safe
as $$
    select case parts
        when 0 then 'in one transaction'
        when 1 then 'in 1 partition'
        else format('in %s partitions', parts)
    end
$$;
