-- The oldest format that can be upgraded. This changes nothing; it refuses the prototypes before it.
do $$
begin
    if not exists (
        select from pg_attribute as a where a.attrelid = to_regclass('pgbaton.spark_chunk') and a.attname = 'los'
    ) then
        raise exception using
            errcode = 'object_not_in_prerequisite_state',
            message = 'this installation is older than the first stored format (commit 0565f29)',
            hint = 'Drain its queues, then run pgbaton install --replace, which drops all jobs.';
    end if;
end;
$$;
