# F03: two claimers look at the same moment. However their transactions interleave, each key has one job out.
setup { call fill('a1', 'a2', 'b1', 'b2', 'c1', 'c2'); }
teardown { call clear(); }

session one
setup { begin; }
step one_claims { select payload from pgbaton.claim_job_batch('one', array['q'], batch_size => 2); }
step one_commits { commit; }

session two
setup { begin; }
step two_claims { select payload from pgbaton.claim_job_batch('two', array['q'], batch_size => 10); }
step two_commits { commit; }
teardown { select payload, state from pgbaton.live_jobs order by payload; }
