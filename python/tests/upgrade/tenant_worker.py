"""A worker that test_live_tenants.py runs with an earlier package: DSN JOB_TYPE...

It prints where its package is, and stops at SIGTERM.
"""

import sys

import pgbaton

worker = pgbaton.Worker(sys.argv[1], capacity=4)
for job_type in sys.argv[2:]:
    worker.handler("orders", job_type)(lambda job: None)
print(pgbaton.__file__, flush=True)
worker.run()
