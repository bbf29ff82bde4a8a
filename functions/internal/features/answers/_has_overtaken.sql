-- True if both jobs of a row have completed, and the other may have had its effect later. Jobs of one key never
-- overlap, so the order in which they finished decides. Any other job counts if it finished after the claim of own.
create or replace function pgbaton._has_overtaken(other pgbaton.answer, own pgbaton.answer)
returns boolean
language plpgsql immutable parallel safe
as $$
begin
    return own.state = 'completed' and other.state = 'completed' and other.ordinal <> own.ordinal
        and other.finished_at > case when other.key_hash = own.key_hash then own.finished_at else own.claimed_at end;
end;
$$;
