# F21: the enqueue sees the key busy while its holder finishes. In every interleaving somebody promotes the job: the
# next claim, the last line of each permutation, gets it or, where it was the only one left, finds it.
setup
{
    call fill('a1');
    do $$ begin perform pgbaton.claim_job_batch('holder', array['q']); end $$;
}
teardown { call clear(); }

session producer
setup { begin; }
step enqueue { select pgbaton.enqueue_job('q', '"a2"', singleton_key => 'a') > 0 as enqueued; }
step produced { commit; }

session worker
setup { begin; }
step complete { select pgbaton.complete_claim(token('a1')); }
step completed { commit; }
teardown { select payload from pgbaton.claim_job_batch('next', array['q']); }
