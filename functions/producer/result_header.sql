-- The header that lets the holder of a token read the outcome of a job with wait_for_results. Pass it as the headers of
-- enqueue_job, or merge it with others (in SQL, with ||). token: a secret of at least 16 characters that you choose,
-- such as a random UUID. Only its SHA-256 hash is stored. Raises 22004 or 22023.
create or replace function pgbaton.result_header(token text)
returns jsonb
language plpgsql stable security definer
set search_path = pg_catalog, pg_temp
as $$
begin
    if token is null or length(token) < 16 then
        raise exception using
            errcode = case when token is null then 'null_value_not_allowed' else 'invalid_parameter_value' end,
            message = format('token is %s', case when token is null then 'null' else 'shorter than 16 characters' end),
            hint = 'Pass a secret that cannot be guessed, such as a random UUID.';
    end if;
    return jsonb_build_object('pgbaton-result-key', encode(sha256(convert_to(token, 'UTF8')), 'hex'));
end;
$$;
