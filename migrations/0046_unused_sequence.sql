-- Only calls of format 2 read this sequence.
-- locks: grant_seq
do $$
begin
    if exists (select from pg_extension where 'pgbaton.grant_seq'::regclass = any (extconfig)) then
        alter extension pgbaton drop sequence pgbaton.grant_seq;
    end if;
end;
$$;
drop sequence pgbaton.grant_seq;
