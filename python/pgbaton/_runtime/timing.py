"""The worker's delays and deadlines, in seconds.

Those that it shares with streams are in `_client/leases.py` and `_connection/idle.py`.
"""

# The claim loop

REPORT_LINGER = 0.003
"""An outcome waits this long for those of other running handlers, to save a call."""
IDLE_GAP = 0.003
"""With less time between its jobs a worker counts as busy, however quick its calls are."""
BACKLOG_GAP = 0.04
"""With less time between its jobs, a worker whose last claim was full expects another full one."""
LONGEST_PAUSE = 0.01
"""A busy worker that keeps up pauses at most this long between calls. Its outcomes wait too."""
LATE_JOB = 0.05
"""Pauses end when a job has waited this long, as behind a busy key or a limit, and when no claim
has brought several jobs for this long, as when one client waits for each result."""
PAUSE_COOL_DOWN = 1.0
"""A worker makes no pause for this long if pauses hold up its producers, as in a chain of jobs."""
EXPECTED_SOON = 0.04
"""After a shorter sleep a job is likely, so the worker claims without checking for one first."""
BACK_OFF = 0.002
"""Doubled with each empty claim in a row, so that a worker does not spin on locked jobs."""
DUE_SOON = 0.05
"""A burst stays for a job that is due within this time, such as an immediate retry."""
BURST_TIMEOUT = 5.0
"""A burst ends after waiting this long for locked work: its transaction may stay open for hours."""
QUEUE_SUSPENSION = 5.0
"""A queue whose claim raised is left out for this long, so that it does not slow the others."""

# Claiming ahead

AHEAD_HORIZON = 0.02
"""Only jobs that should start within this time are claimed ahead, as no other worker gets them."""
AHEAD_HOLD = 0.1
"""A job that has waited this long for a slot is given back, so a slow handler cannot hold it up."""
PACE_MEMORY = 0.1
"""The rate of handlers is averaged over this much work, so that it follows a change quickly."""
AHEAD_COOL_DOWN = 1.0
"""After giving jobs back, a worker claims none ahead for this long, or it would take them again."""

# Handlers

KEY_BATCH_SLICE = 1.0
"""A key batch starts no further job after this long, so that other keys get its slot."""
KEY_BATCH_LINGER = 0.05
"""The outcomes of a running key batch are collected for this long, to be reported in one call."""
LOOP_PATIENCE = 1.0
"""A job waits this long for the application's loop. A loop that was only slow loses nothing: its
jobs go back unchanged, and it claims again as soon as it runs."""
HUNG_AFTER = 1.0
"""A handler gets this long to clean up after its timeout or lease, before it counts as hung."""
BUSY_KEY_DELAY = 1.0
"""A job is deferred by this much while a lost handler runs its key, or it would return at once."""
SHORTEST_SNOOZE = 0.01
"""No Snooze waits less, so that other jobs get the slot. A burst stays for it."""
PASSED_DELAY = 0.25
"""The wait for a time that has passed, so that the worker does not spin if a job repeats it."""
SHORTEST_RETRY_AFTER = 1.0
"""No Snooze for a header waits less, so that a receiver that keeps answering 0 is not flooded."""
DEFAULT_RETRY_AFTER = 30.0
"""A Snooze waits this long for a header that says nothing: half the usual window of a rate."""
STACK_TIMEOUT = 0.2
"""A handler process is killed this long after its timeout, if it has not died writing its stack."""
STUCK_AFTER = 300.0
"""A handler is stuck this long after its timeout, or once it has lost its lease and held up a key
this long: only a restart helps. Other jobs get as long again to finish before that restart."""

# Recurring calls

KEY_BATCH_RENEWAL = 1.0
"""A key batch is renewed this often, since the verdicts also tell of cancellations and pauses."""
BUSY_HEARTBEAT = 1.0
"""Between heartbeats while jobs run. It bounds the delay of cancellations and progress."""
IDLE_HEARTBEAT = 60.0
"""The most between heartbeats of an idle worker, which only has to stay listed."""
LEASE_FAILURE_POLL = 60.0
"""Between looks for jobs that another session failed for a lost lease, of which no notice tells."""
SLOW_TIMER = 0.25
"""After a call that took this long, timers use another connection, so that claims do not wait."""
TIMER_DETOUR = 2.0
"""They return after this long without a slow call, and each time later if slow calls recur."""
LONGEST_TIMER_DETOUR = 300.0
"""The bound of that. After twice as long without a slow call, the earlier ones are forgotten."""

# Logging

WARNING_INTERVAL = 3600.0
"""A warning about a passing condition is repeated after this long, or it would hide the next."""
RETRY_AFTER_LOG_INTERVAL = 60.0
"""The same odd header is logged once in this time, since every job may get it."""

# Connections

REFUSAL_MEMORY = 600.0
"""What the database has refused to the role is not tried for this long."""
SLOW_CALL = 5.0
"""A worker is not ready after this long without an answer, since it cannot claim meanwhile."""
ANSWER_MARGIN = 2.0
"""Added to a call's deadline, so that the error of statement_timeout can arrive first."""
JUST_USED = 0.002
"""A connection is not tested this soon after a call. That is safe: a failed call is repeated."""
PROBE_TIMEOUT = 5.0
"""A health probe's request may take this long, so that a silent client cannot keep a socket."""

# Stopping

GRACE = 2.0
"""For each step of a shutdown, so that no stuck handler or call keeps the worker from ending."""
LIFESPAN_MARGIN = 5.0
"""The lifespan may end this long after shutdown_timeout, since handlers can use all of that."""
EXIT_MARGIN = 8.0
"""This long after shutdown_timeout, a command ends its process by force if a handler still runs.
With the default that is within the 30 seconds of Kubernetes and Heroku."""
LAST_LEASE = 0.5
"""What an ending process leaves of the lease of a handler that exceeded its timeout."""
LATE_RESTART = 5.0
"""A job that delays a restart for this long is logged, since nothing is claimed meanwhile."""
MEMORY_POLL = 0.1
"""Between looks at the memory above max_memory: a handler may free some long before it ends."""
MEMORY_LOG_INTERVAL = 60.0
"""At most one peak above max_memory is logged in this time, since every job may cause one."""
CHILD_EXIT_TIMEOUT = 5.0
"""An idle handler process gets this long to run its exit handlers before it is killed."""
RESTART_THREAD_TIMEOUT = 5.0
"""A restart waits this long for threads that are not daemons, which may never end."""
RESTART_EXIT_TIMEOUT = 30.0
"""A restart interrupts an exit handler after this long, since nothing serves the queues."""
