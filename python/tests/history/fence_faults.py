"""A planted fault in each check of a lease token. `net` is a case of test_fences.py."""

from dataclasses import replace

from faults import Fault

OWN_CHECK = "and s.lease_token is not distinct from {}.lease_token"
FENCED_DETACH = ("true, lease_token", "false, lease_token")
KEY_BATCHES = (
    "or lease_token >= pgbaton._first_key_batch_token() and pgbaton._has_key_batches(lease_token)"
)


def fault(function, what, net, old, new="true", sqlstate=None):
    return Fault(f"{function}: {what}", function, ((old, new),), net, sqlstate)


def without_token(function, what, net, before):
    """For a function with several checks: removes the one that follows this text."""
    return fault(function, what, net, f"{before} {OWN_CHECK.format(function)}", before)


FENCE_FAULTS = [
    # The general path.
    fault("_is_detachable", "any token", "one span / fail_jobs", "span.lease_token = token"),
    fault(
        "_is_detachable",
        "a FIFO job needs no token",
        "fifo / complete_job",
        "not pgbaton._needs_lease_token(span.queue_id)",
    ),
    fault(
        "_needs_lease_token",
        "only FIFO keys count",
        "singleton / complete_job",
        "q.policy not in ('standard', 'short')",
        "q.policy = 'fifo'",
    ),
    fault(
        "_needs_lease_token", "no limit counts", "only limited / fail_job", "q.is_limited", "false"
    ),
    fault("_is_detachable", "any state", "recovered / extend_leases", "span.state = any (states)"),
    fault("_detach_first", "any token", "fifo / fail_job", "states, is_fenced,", "states, false,"),
    fault("_detach_pass", "any token", "fifo / fail_jobs", "states, is_fenced,", "states, false,"),
    fault(
        "_detach_or_retry",
        "retries for ever under a wrong token",
        "fifo / fail_jobs",
        "is_fenced, _detach_or_retry.lease_token",
        "false, null",
        sqlstate="57014",
    ),
    fault(
        "_refusal_reason",
        "does not say that the lease is lost",
        "fifo / completed_ids",
        "v_span.lease_token is distinct from lease_token",
        "false",
    ),
    *(
        fault(function, "detaches without the fence", f"fifo / {call}", *FENCED_DETACH)
        for function, call in (
            ("_complete", "results and a claim"),
            ("_apply_outcome", "unstarted"),
            ("_detach_or_refuse", "stop_job"),
            ("fail_jobs", "fail_jobs"),
            ("release_jobs", "release_jobs"),
            ("start_jobs", "start_jobs"),
            ("extend_leases", "extend_leases"),
        )
    ),
    # The fast paths of completion.
    fault(
        "_complete_by_tokens",
        "any token",
        "one span / completed_ids",
        "s.lease_token = all (v_tokens[width_bucket(s.lo, v_ids) : width_bucket(s.hi, v_ids)])",
    ),
    fault(
        "_complete_fifo",
        "any token",
        "fifo / completed_ids",
        "s.lease_token is not distinct from"
        " lease_tokens[case when v_has_one_token then 1 else width_bucket(s.lo, job_ids) end]",
    ),
    fault(
        "_complete_for_hand_over",
        "any token",
        "fifo / completed_ids and a claim",
        "v_span.lease_token = lease_tokens[array_position(job_ids, v_span.lo)]",
    ),
    without_token("_complete_whole_spans", "a range", "one span / complete_jobs", "s.hi <= v_last"),
    without_token(
        "_complete_whole_spans",
        "a list",
        "a span each / complete_jobs with a gap",
        "leased_span as s where s.lo = any (job_ids) and s.hi = s.lo",
    ),
    without_token(
        "_complete_whole_spans",
        "other policies",
        "singleton / complete_jobs",
        "only pgbaton.span as s where s.lo = any (job_ids) and s.hi = s.lo",
    ),
    without_token(
        "_complete_one_job",
        "a span of one job",
        "a span each / complete_job",
        "leased_span as s where s.lo = job_id and s.hi = job_id",
    ),
    without_token("_complete_one_job", "a longer span", "one span / complete_job", "s.hi > job_id"),
    without_token(
        "_complete_one_job",
        "other policies",
        "singleton / complete_job",
        "only pgbaton.span as s where s.lo = job_id and s.hi = job_id",
    ),
    # Key batches.
    fault(
        "_lock_leased_spans",
        "any token",
        "key batch / complete_jobs",
        "s.lease_token = any (lease_tokens)",
    ),
    fault(
        "_lock_leased_spans",
        "any token after a wait",
        "claim during the wait / complete_jobs",
        "s.lease_token is not distinct from f.lease_token",
    ),
    fault("_leased_holder", "any token", "lapsed reservation", "v_span.lease_token = lease_token"),
    fault(
        "_leased_holder",
        "any state",
        "lapsed reservation",
        "v_span.state in ('active', 'cancelling')",
    ),
    fault("_complete_one_job", "splits a key batch", "key stays / complete_job", KEY_BATCHES, ""),
    fault(
        "_complete_whole_spans", "splits a key batch", "key stays / complete_jobs", KEY_BATCHES, ""
    ),
    fault(
        "_complete_by_tokens",
        "splits a key batch",
        "key stays / completed_ids",
        "pgbaton._first_key_batch_token() > all (v_tokens)",
    ),
    fault(
        "_complete_for_hand_over",
        "splits a key batch",
        "key stays / completed_ids and a claim",
        "v_span.lease_token < pgbaton._first_key_batch_token()",
    ),
    # Calls with a check of their own.
    fault(
        "_complete_late",
        "any token",
        "given up / complete_job",
        "h.lease_token = _complete_late.lease_token",
    ),
    fault(
        "_complete_late",
        "no token",
        "given up / complete_job",
        "not pgbaton._needs_lease_token(h.queue_id)",
    ),
    fault(
        "_detach_claim",
        "any token",
        "fifo / complete_claim",
        "s.lease_token = _detach_claim.lease_token",
    ),
    fault(
        "_try_detach_spans",
        "any token after a wait",
        "claim during the wait / complete_claim",
        "(s.lease_token = any (lease_tokens)) is true",
    ),
    fault(
        "_lock_leased_job",
        "any token",
        "fifo / report_progress",
        OWN_CHECK.format("_lock_leased_job"),
        "",
    ),
    *(
        fault(
            call,
            "any token",
            f"fifo / {call}",
            f"v_span.lease_token <> {call}.lease_token",
            "false",
        )
        for call in ("parent_outcomes", "last_progress")
    ),
    *(
        fault(call, "any token", f"isolated / {call}", f"s.lease_token = {call}.lease_token")
        for call in ("claimed_jobs", "isolate_jobs", "isolated_jobs")
    ),
]

# The model and the random runs must also notice those on the path of a Worker.
WORKER_FAULTS = [
    replace(f, name=f"{f.name} ({net})", net=net, rule="fenced")
    for f in FENCE_FAULTS
    if f.name in [f"_complete_{path}: any token" for path in ("by_tokens", "fifo", "for_hand_over")]
    for net in ("machine of busy workers", "free_run without grants")
]
