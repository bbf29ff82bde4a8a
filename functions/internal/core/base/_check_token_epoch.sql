-- After a crash, failover, restart or restore, moves lease_token_seq past every token that a worker may still hold.
-- Once in a session is enough, since no session that has claimed survives these.
-- A database that was installed since the last such event starts at token 1.
create or replace function pgbaton._check_token_epoch()
returns void
language plpgsql volatile
as $$
declare
    v_epoch constant bigint := pgbaton._server_epoch();
    v_recorded bigint := pg_sequence_last_value('pgbaton.token_epoch_seq');
begin
    if v_recorded is distinct from v_epoch then
        begin
            -- One session at a time: a second setval could move the tokens back.
            perform pg_advisory_xact_lock(pgbaton._advisory_class('maintenance'), 4);
            v_recorded := pg_sequence_last_value('pgbaton.token_epoch_seq');
            if v_recorded is distinct from v_epoch and (
                v_recorded is distinct from v_epoch + 1 or pg_sequence_last_value('pgbaton.lease_token_seq') is not null
            ) then
                -- The gap is for a clock that is behind. It is random, because an earlier move may have been lost too.
                perform setval('pgbaton.lease_token_seq', greatest(
                    pgbaton._token_clock(),
                    pgbaton._sequence_value('pgbaton.lease_token_seq') + (100000000 * (1 + random()))::bigint
                ));
            end if;
            perform setval('pgbaton.token_epoch_seq', v_epoch);
            raise exception using errcode = 'PB000', message = 'releases the lock';
        exception when sqlstate 'PB000' then
            null;  -- setval is not rolled back
        end;
    end if;
    perform set_config('pgbaton.token_epoch_checked', 'on', false);
end;
$$;
