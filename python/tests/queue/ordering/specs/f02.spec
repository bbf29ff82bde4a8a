# F02: the head of a key is locked by a peer or an operator. SKIP LOCKED passes by the key, not only its head.
setup { call fill('a1', 'a2', 'a3', 'b1'); }
teardown { call clear(); }

session one
setup { begin; }
step one_claims { select payload from pgbaton.claim_job_batch('one', array['q'], batch_size => 1); }
step one_deletes { select outcome($$select pgbaton.delete_job('q', id('a1'))$$); }
step one_commits { commit; }
step one_rolls_back { rollback; }

session two
step two_claims { select payload from pgbaton.claim_job_batch('two', array['q'], batch_size => 10); }
step two_again { select payload from pgbaton.claim_job_batch('two', array['q'], batch_size => 10); }

permutation one_claims two_claims one_commits two_again
permutation one_claims two_claims one_rolls_back two_again
permutation one_deletes two_claims one_commits two_again
permutation one_deletes two_claims one_rolls_back two_again
