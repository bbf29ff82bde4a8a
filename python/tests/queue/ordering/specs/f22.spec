# F22: a baton is let go twice: by two completions at once, by a completion and a recovery. It is passed on once, and the
# third job of the key stays where it is.
setup
{
    call fill('a1', 'a2', 'a3');
    do $$ begin perform pgbaton.claim_job_batch('holder', array['q']); end $$;
}
teardown { call clear(); }

session one
setup { begin; }
step one_completes { select outcome(format('select pgbaton.complete_job(%s, null, %s)', id('a1'), token('a1'))); }
step one_commits { commit; }
step one_rolls_back { rollback; }

session two
step two_completes { select outcome(format('select pgbaton.complete_job(%s, null, %s)', id('a1'), token('a1'))); }
step two_completes_all { select pgbaton.complete_claim(token('a1')); }
step two_recovers { select pgbaton.recover_stale_jobs('0', 'q'); }
teardown { select l.payload, l.state from pgbaton.live_jobs as l order by l.payload; }

permutation one_completes two_completes one_commits
permutation one_completes two_completes one_rolls_back
permutation one_completes two_completes_all one_commits
permutation one_completes two_recovers one_commits
permutation one_completes two_recovers one_rolls_back
