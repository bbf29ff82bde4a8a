# F16: while a recovery of the head is still open, and after it, the key never stands open for the next job.
setup
{
    call fill('a1', 'a2', 'b1');
    do $$ begin perform pgbaton.update_queue('q', max_attempts => 5); end $$;
    do $$ begin perform pgbaton.claim_job_batch('dead', array['q'], batch_size => 1); end $$;
}
teardown { call clear(); }

session recovery
setup { begin; }
step recover { select pgbaton.recover_stale_jobs(timeout => '0', queue => 'q'); }
step commit { commit; }
step rollback { rollback; }

session worker
step claim { select payload, attempt from pgbaton.claim_job_batch('w', array['q']); }
step again { select payload, attempt from pgbaton.claim_job_batch('w', array['q']); }

permutation recover claim commit again
permutation recover claim rollback again
permutation recover commit claim again
