// The buttons and links for a finding's action, as far as the caller may use them.
import { bulkButtons, jobButtons, pauseButton, pauseKeyButton } from "./acts.js";
import { typeFilter } from "./breakdowns.js";
import { el, searchLink } from "./dom.js";
import { may } from "./gateway.js";
import { limitsButton } from "./limits.js";
import { resumeButton } from "./tenant_acts.js";
import { releaseButton } from "./workers.js";

// Several findings may offer the same word, so the name of a link includes its queue.
function named(made, queue) {
  if (queue) made.ariaLabel = `${made.textContent} of ${queue}`;
  return made;
}

function link(call, word, view, queue, ...more) {
  const parts = [queue, ...more].filter((part) => part !== null && part !== undefined).map(encodeURIComponent);
  return may(call) && named(el("a", { href: `#${[view, ...parts].join("/")}` }, word), queue);
}

// A filter of find_jobs, as the Jobs view spells it.
function searchOf({ job_type: type, states, worker_id: worker, singleton_key: key, tags = [], ...same }) {
  const single = { ...same, ...(type !== undefined && typeFilter(type)), ...(states && { state: states.join() }), ...(worker && { worker }), ...(key && { key }) };
  return [...Object.entries(single), ...tags.map((tag) => ["tag", tag])];
}

const JOBS = { expired: "Expired jobs", retry: "Retrying jobs", "retry,failed": "Failing jobs" };
const jobsLink = (filter) => may("find_jobs", filter.queue) && named(searchLink(searchOf(filter), JOBS[filter.states?.join()] ?? "Show jobs"), filter.queue);
const jobLink = ({ job_id: id }, { queue }) => may("find_jobs", queue) && el("a", { href: `#job/${id}` }, `Job ${id}`);
const blockedLink = (word) => (_, { queue }) => may("blocked_keys", queue) && link("blocked_keys", word, "blocked", queue);
const onJob = (name) => (given, finding) => [jobLink(given, finding), ...jobButtons({ queue: finding.queue, ...given }, null, [name])];

// By action. Each takes its arguments, the finding, and a function that returns the latest picture.
const ACTIONS = {
  act_on_jobs: ({ action, filter }) => [
    jobsLink(filter), ...bulkButtons(`${(JOBS[filter.states?.join()] ?? "matching jobs").toLowerCase()} of ${filter.queue}`, new URLSearchParams(searchOf(filter)), [action]),
  ],
  blocked_keys: blockedLink("Blocked keys"),
  cancel_jobs: ({ job_ids: [id] }, finding) => onJob("cancel")({ job_id: id }, finding),
  failure_causes: (_, { queue }) => may("list_dead_jobs", queue) && link("list_dead_jobs", "Dead letters", "dead", queue),
  find_jobs: ({ filter }) => jobsLink(filter),
  get_job: jobLink,
  job_type_stats: ({ queue }, { subject }) => link("job_type_stats", "Figures by type", "types", queue, subject.job_type),
  list_schedules: () => link("list_schedules", "Schedules", "schedules"),
  list_workers: () => link("list_workers", "Workers", "workers"),
  mark_worker_unresponsive: ({ worker_id: id }, _, latest) => releaseButton(() => latest().workers.rows?.find((worker) => worker.worker_id === id)),
  pause_queue: ({ queue }) => may("pause_queue", queue) && pauseButton(queue, false),
  reschedule_job: onJob("run_now"),
  resume_key: ({ queue, singleton_key: key }, finding) => [
    blockedLink("Paused keys")(null, finding), may("resume_key", queue) && pauseKeyButton(queue, key, true),
  ],
  resume_queue: ({ queue }) => may("resume_queue", queue) && pauseButton(queue, true),
  resume_tenant: ({ queue, tenant }) => may("resume_tenant", queue) && resumeButton(queue, tenant),
  set_queue_limits: ({ queue }, _, latest) => {
    const own = (part) => latest()[part].rows?.find((row) => row.queue === queue);
    // The form sets all limits, so it must know the present ones.
    return may("set_queue_limits", queue) && latest().limits.rows && own("queues") && limitsButton(own("queues"), () => own("limits"));
  },
  set_tenant_limits: ({ queue }) => may("set_tenant_limits", queue) && link("live_stats", "Tenants", "queue", queue),
  stop_waiting: onJob("stop_waiting"),
  why_not_running: jobLink,
};

// By kind: what else helps.
const ofType = ({ queue, subject: { job_type: type } }) => type !== undefined && jobsLink({ queue, job_type: type });
const EXTRAS = {
  failures: ({ queue }, latest) => latest().queues.rows?.some((row) => row.queue === queue && !row.is_paused) && ACTIONS.pause_queue({ queue }),
  "no worker": ofType,
  stopped: ofType,
};

export const actionsOf = (finding, latest) => [
  ACTIONS[finding.action]?.(finding.arguments, finding, latest), EXTRAS[finding.kind]?.(finding, latest),
].flat().filter(Boolean);

// The call for an action that the dashboard cannot take. "…" is a value to choose.
export function statementOf({ action, arguments: given }) {
  if (action === null || Object.hasOwn(ACTIONS, action)) return null;
  if (action.startsWith("pg_")) return `select ${action}(${Object.values(given).join(", ")})`;
  const literal = (value) => (typeof value === "string" ? `'${value.replaceAll("'", "''")}'` : (value ?? "…"));
  return `select pgbaton.${action}(${Object.entries(given).map(([name, value]) => `${name} => ${literal(value)}`).join(", ")})`;
}
