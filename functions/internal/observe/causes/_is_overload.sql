-- Whether an error message says that a service refuses work because it gets too much.
create or replace function pgbaton._is_overload(message text)
returns boolean
language sql immutable parallel safe
as $$
    select left(message, 1000) collate "C" ~* (
        '(^|http|status|code|error|exception|response|returned|answered|got)[^[:alnum:]]{0,5}'
        '(429|503|529)([^[:alnum:]]|$)'
        '|too.?many.?(requests|connections|clients)|rate.?(limit|exceeded)|throttl|slow.?down|overload|retry.?after'
        '|service.?unavailable|(resource|pool).?(exhausted|timeout)|(quota|throughput|request.?limit).?exceeded'
    )
$$;
