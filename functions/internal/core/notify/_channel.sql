-- The notification channel of a worker of the calling role. It is the same on every call, and derived from a secret so
-- that no other role can guess it. Creates the secret on first use.
create or replace function pgbaton._channel(worker_id text)
returns text
language plpgsql volatile
as $$
declare
    v_secret text;
begin
    select c.secret into v_secret from pgbaton.channel_secret as c where c.is_only;
    if not found then
        insert into pgbaton.channel_secret (secret) values (gen_random_uuid()::text || gen_random_uuid()::text)
        on conflict on constraint channel_secret_pkey do nothing;
        select c.secret into v_secret from pgbaton.channel_secret as c where c.is_only;
    end if;
    return 'pgbaton_' || left(
        encode(sha256(convert_to(format('%L %L %L', v_secret, pgbaton._actor(), worker_id), 'UTF8')), 'hex'), 32
    );
end;
$$;
