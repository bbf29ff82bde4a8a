# F07: two producers of one key, in all interleavings that locks allow. The jobs run in the order of their commits. Lines that show
# <waiting ...> are the lock of the key: the second producer waits.
setup { call fill('z1'); }
teardown { call clear(); }

session one
setup { begin; }
step one_enqueues { select pgbaton.enqueue_job('q', '"by one"', singleton_key => 'a') > 0 as enqueued; }
step one_commits { commit; }

session two
setup { begin; }
step two_enqueues { select pgbaton.enqueue_job('q', '"by two"', singleton_key => 'a') > 0 as enqueued; }
step two_commits { commit; }
teardown { select run_all(); }

permutation one_enqueues one_commits two_enqueues two_commits
permutation one_enqueues two_enqueues one_commits two_commits
permutation two_enqueues two_commits one_enqueues one_commits
permutation two_enqueues one_enqueues two_commits one_commits
