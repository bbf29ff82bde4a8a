-- Whether an error message suggests that the job's payload is at fault.
create or replace function pgbaton._is_payload_error(message text)
returns boolean
language sql immutable parallel safe
as $$
    select left(message, 1000) collate "C" ~* (
        'payload|argument|valid|malformed|missing|required|unknown|unsupported|unexpected|must (be|not)|violat'
        '|pars(e|ing)|decod|deserial|bad.?request|unprocessable|(key|type|value|attribute|index|data|division)error'
    )
$$;
