# F01: keys that are busy or failed stand among the candidates. The claim passes them by and gets all others,
# instead of running into the unique index and coming back empty.
setup
{
    call fill('f1', 'f2', 'a1', 'a2', 'b1', 'b2', 'c1', 'd1');
    do $$ declare v_job record; begin
        select * into v_job from pgbaton.claim_job_batch('old', array['q'], batch_size => 1);
        perform pgbaton.fail_job(v_job.id, 'no', v_job.lease_token);
    end $$;
}
teardown { call clear(); }

session one
setup { begin; }
step one_claims { select payload from pgbaton.claim_job_batch('one', array['q'], batch_size => 2); }
step one_commits { commit; }
step one_gives_up { rollback; }

session two
step two_claims { select payload from pgbaton.claim_job_batch('two', array['q'], batch_size => 10); }
step two_again { select payload from pgbaton.claim_job_batch('two', array['q'], batch_size => 10); }

permutation one_claims two_claims one_commits two_again
permutation one_claims two_claims one_gives_up two_again
permutation one_claims one_commits two_claims two_again
