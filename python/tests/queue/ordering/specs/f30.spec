# F30: an operator takes a job out of the middle of a key while its holder ends, or two operators skip the same failed
# head. One job is promoted, the first that is left. Of a1 to a4, which came together, the others wait in one span: while it
# is open which of them is taken out, none gets the baton.
setup
{
    call fill('a1', 'a2', 'a3', 'a4');
    do $$ begin perform pgbaton.claim_job_batch('holder', array['q']); end $$;
}
teardown { call clear(); }

session one
setup { begin; }
step one_deletes_a2 { select outcome($$select pgbaton.delete_job('q', id('a2'))$$); }
step one_deletes_a3 { select outcome($$select pgbaton.delete_job('q', id('a3'))$$); }
step one_skips_a1 { select outcome($$select pgbaton.skip_job('q', id('a1'))$$); }
step one_commits { commit; }
step one_rolls_back { rollback; }

session two
step two_completes_a1 { select pgbaton.complete_claim(token('a1')); }
step two_fails_a1 { select pgbaton.fail_job(id('a1'), 'no', token('a1')); }
step two_skips_a1 { select outcome($$select pgbaton.skip_job('q', id('a1'))$$); }
step two_claims { select payload from pgbaton.claim_job_batch('next', array['q'], batch_size => 10); }
step two_again { select payload from pgbaton.claim_job_batch('next', array['q'], batch_size => 10); }

permutation one_deletes_a2 two_completes_a1 two_claims one_commits two_again
permutation one_deletes_a2 two_completes_a1 two_claims one_rolls_back two_again
permutation one_deletes_a3 two_completes_a1 two_claims one_commits two_again
permutation two_fails_a1 one_skips_a1 two_skips_a1 one_commits two_claims two_again
permutation two_fails_a1 one_skips_a1 two_skips_a1 one_rolls_back two_claims two_again
