-- The cause for a live job while sequences are behind the stored jobs; otherwise null.
create or replace function pgbaton._cause_sequences(job pgbaton.job_info, is_first boolean)
returns pgbaton.cause
language plpgsql stable
as $$
begin
    return (
        select pgbaton._cause(
            'sequences', job.id, job.queue, 'The sequences of the database are behind the stored jobs',
            format(
                '%s sequences are behind the stored jobs (%s), which stops claims and maintenance. Call '
                'pgbaton.repair_sequences().',
                case when is_first then format('Job %s cannot be claimed:', job.id) else 'Also,' end,
                string_agg(b.sequence::text, ', ')
            ),
            'That stops claims and maintenance until they are repaired.',
            pgbaton._cause_action('repair_sequences', null, null)
        )
        from pgbaton._sequences_behind() as b
        where job.finished_at is null
        having count(*) > 0
    );
end;
$$;
