-- Raises 22023 unless these arguments of report_and_claim are valid, alone and together.
create or replace function pgbaton._check_claim_options(key_batch_size integer, claim_ahead integer)
returns void
language plpgsql stable
as $$
begin
    if (key_batch_size between 1 and 1000) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('key_batch_size is %s', coalesce(key_batch_size::text, 'null')),
            hint = 'Pass how many consecutive jobs of a key to claim, from 1 to 1000.';
    elsif (claim_ahead = 0 or claim_ahead between 1 and 10000 and key_batch_size = 1) is not true then
        raise exception using
            errcode = 'invalid_parameter_value',
            message = format('claim_ahead is %s', coalesce(claim_ahead::text, 'null')),
            hint = 'Pass how many further jobs may wait in the worker, from 0 to 10000; 0 with key batches.';
    end if;
end;
$$;
