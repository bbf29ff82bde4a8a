-- On some servers, promoting a standby leaves a recently created unlogged sequence unreadable.
do $$
begin
    perform pg_sequence_last_value('pgbaton.token_epoch_seq');
    alter sequence pgbaton.token_epoch_seq set logged;
exception when internal_error then
    -- That has happened here. The new sequence is unused, so the next claim moves the tokens ahead.
    drop sequence pgbaton.token_epoch_seq;
    create sequence pgbaton.token_epoch_seq as bigint;
end;
$$;
