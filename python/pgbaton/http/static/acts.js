// What may be done to a job, a key, a queue and a schedule. What can't be taken back asks first; each says what it did.
import { button, clock, el, fromLocal, many, number } from "./dom.js";
import { may, post } from "./gateway.js";
import { confirmed, REASON, working } from "./asking.js";
import { reporter, say } from "./notices.js";
import { groupTitle } from "./states.js";

const RUN_AT = { name: "run_at", label: "Earliest start, in your local time (empty: now)", type: "datetime-local", step: 1 };
const PRIORITY = { name: "priority", label: "A whole number; larger is claimed first", type: "number", step: 1, required: "" };
const sendTime = (given) => ({ ...given, run_at: given.run_at && fromLocal(given.run_at) });

const of = (job) => `Job ${job.job_id} of queue ${job.queue}`;
const inLine = (done) => (done.said === "in_line" ? "; others of its key run before it" : "");

// For one job: the call that it takes, what is asked unless it is done at once, and what is said afterwards.
const ACTS = {
  retry: {
    call: "retry_job", word: "Retry",
    said: () => "will run once more",
  },
  run_now: {
    call: "reschedule_job", path: "reschedule", word: "Run now",
    said: (done) => `runs at once${inLine(done)}`,
  },
  skip: {
    call: "skip_job", word: "Skip", title: "Skip this job?", fields: [REASON],
    text: (job) => `${of(job)} is given up and never runs again. The next job of its key can run.`,
    said: () => "was skipped",
  },
  requeue: {
    call: "requeue_dead_job", word: "Requeue", title: "Requeue this job?",
    text: (job) => `${of(job)} is enqueued again at the end of its queue and key, with a new id: jobs that came later run before it. Retry keeps its position.`,
    said: (done) => `was requeued as job ${done.id}`,
  },
  reschedule: {
    call: "reschedule_job", word: "Reschedule", title: "Reschedule this job?",
    fields: [RUN_AT],
    text: (job) => `${of(job)} keeps its attempts and its position within its key.`,
    send: sendTime,
    said: (done, given) => `runs ${given.run_at ? `from ${clock(given.run_at)} on` : "at once"}${inLine(done)}`,
  },
  priority: {
    call: "change_priority", word: "Priority", title: "Change this job's priority?",
    fields: [PRIORITY],
    text: (job) => `${of(job)} keeps its position within its key, and the time from which it may run.`,
    said: (done, given) => `has priority ${given.priority}${inLine(done)}`,
  },
  stop_waiting: {
    call: "stop_waiting", word: "Stop waiting", title: "Let this job run?", fields: [REASON],
    text: (job) => `${of(job)} runs as if all jobs that it waits for had completed.`,
    said: () => "waits for no other job",
  },
  cancel: {
    call: "cancel_jobs", word: "Cancel", title: "Cancel this job?",
    text: (job) => `${of(job)} does not run; if it does, its worker is asked to stop. The next job of its key can run.`,
    said: () => "is cancelled, or asked to stop",
  },
  delete: {
    call: "delete_job", word: "Delete", title: "Delete this job?",
    text: (job) => `${of(job)} goes to history as deleted. The next job of its key can run.`,
    said: () => "was deleted",
  },
  erase: {
    call: "delete_jobs", word: "Erase", title: "Erase this job?",
    text: (job) => `Job ${job.job_id} is permanently erased, with its payload, error and result.`,
    said: () => "was erased",
  },
};
const AFTER = new Event("acted"); // what is shown is looked up anew

const LIVE = ["reschedule", "priority", "cancel", "delete"];
const BY_STATE = {
  pending: LIVE, waiting: LIVE, retry: LIVE, unknown_retry: LIVE,
  active: ["cancel"], cancelling: [], failed: ["retry", "skip", "requeue", "delete"],
};

function namesOf(job, state) {
  const names = BY_STATE[state] ?? ["erase"];
  return [job.waits ? "stop_waiting" : null, job.is_later ? "run_now" : null, ...names].filter(Boolean);
}

// The buttons of a job in that state; retry first and strong where others wait for it.
export function jobButtons(job, state, names = namesOf(job, state)) {
  return names.filter((name) => may(ACTS[name].call, job.queue)).map((name) => button(
    ACTS[name].word, ACTS[name].title ? () => ask(name, job) : atOnce(() => act(name, job)), `${ACTS[name].word} ${job.about ?? `job ${job.job_id}`}`,
    name === "retry" && job.holds_key ? { class: "strong" } : {},
  ));
}

async function ask(name, job) {
  const { title, word, text, fields, send = (given) => given } = ACTS[name];
  const given = await confirmed(title, word, text(job), fields);
  if (given !== null) await doing(() => act(name, job, send(given)));
}

async function act(name, job, given = {}) {
  const { path = name, said } = ACTS[name];
  const done = await post(`ui/queues/${encodeURIComponent(job.queue)}/jobs/${job.job_id}/${path}`, given);
  return `Job ${job.job_id} ${said(done, given)}.`;
}

// For a button that asks nothing: a second click while it goes on, or that of a double click, is no second wish.
export function atOnce(call) {
  let goesOn = false;
  return async ({ detail }) => {
    if (goesOn || detail > 1) return;
    goesOn = true;
    await doing(call);
    goesOn = false;
  };
}

export async function doing(call, report = reporter()) {
  try {
    report(await call());
  } catch (error) {
    report(error.message, true);
  }
  document.dispatchEvent(AFTER);
}

// Queues, keys, schedules ----------------------------------------------------------------------

// The page may be stale: someone else has paused or resumed it, or its pause has ended.
export const asItWas = (what, isResume) => `${what} is ${isResume ? "not" : "already"} paused; nothing was changed.`;

export function pauseButton(queue, isPaused) {
  const [word, name] = isPaused ? ["Resume", "resume"] : ["Pause", "pause"];
  return button(word, atOnce(async () => {
    const { unchanged } = await post(`ui/queues/${encodeURIComponent(queue)}/${name}`);
    if (unchanged) return asItWas(`Queue ${queue}`, isPaused);
    return isPaused ? `Queue ${queue} is resumed: workers get its jobs again.`
      : `Queue ${queue} is paused: running jobs can finish, and new jobs are still accepted.`;
  }), `${word} queue ${queue}`);
}

export function pauseKeyButton(queue, key, isPaused) {
  const [word, name] = isPaused ? ["Resume key", "resume"] : ["Pause key", "pause"];
  return button(word, atOnce(async () => {
    const { unchanged } = await post(`ui/queues/${encodeURIComponent(queue)}/keys/${name}`, { key });
    if (unchanged) return asItWas(`Key ${key}`, isPaused);
    return isPaused ? `Key ${key} is resumed: its jobs run again, in their order.`
      : `Key ${key} is paused: running jobs can finish, and new jobs are still accepted.`;
  }), `${word} ${key}`);
}

export function scheduleButtons(schedule, canRun) {
  const { name, is_paused: isPaused } = schedule;
  const [word, change] = isPaused ? ["Resume", "resume"] : ["Pause", "pause"];
  const path = `ui/schedules/${encodeURIComponent(name)}`;
  const run = atOnce(async () => {
    const { id } = await post(`${path}/run`);
    return `Schedule ${name} enqueued job ${id}.`;
  });
  const pause = atOnce(async () => {
    const { unchanged } = await post(`${path}/${change}`);
    if (unchanged) return asItWas(`Schedule ${name}`, isPaused);
    return `Schedule ${name} is ${isPaused ? "resumed" : "paused: it enqueues no jobs until it is resumed"}.`;
  });
  return [
    canRun && may("run_schedule") ? button("Run now", run, `Run now: schedule ${name}`) : null,
    canRun && may("pause_schedule") ? button(word, pause, `${word} schedule ${name}`) : null,
  ].filter(Boolean);
}

// All jobs that match a filter: counted before, done in steps that can be stopped, counted after ---

const THROTTLED = "If they failed on a rate limit, such as HTTP 429, set the queue's Limits first.";
// A word, what is said afterwards, what is asked, and the fields beside the reason.
const BULK = {
  retry: ["Retry all", "Retried", `They run once more, in their original positions. ${THROTTLED}`],
  skip: ["Skip all", "Skipped", "They are given up and never run again. The next jobs of their keys can run."],
  cancel: ["Cancel all", "Cancelled", "They do not run; those that do are asked to stop."],
  requeue: ["Requeue all", "Requeued", `They go to the end of their queues and keys, with new ids: jobs that came later run before them. Retry keeps their positions. ${THROTTLED}`],
  reschedule: ["Reschedule all", "Rescheduled", `They keep their attempts and their positions within their keys. ${THROTTLED}`, [RUN_AT]],
  prioritize: ["Priority of all", "Moved", "They keep their positions within their keys, and the times from which they may run.", [PRIORITY]],
  delete: ["Delete all", "Deleted", "They go to history as deleted. The next jobs of their keys can run."],
  erase: ["Erase all", "Erased", "They are removed from the history too."],
};

export function bulkButtons(about, search, actions) {
  return !may("act_on_jobs", search.get("queue")) ? [] : actions.map((action) => button(
    BULK[action][0], () => actOnAll(action, about, search.toString()), `${BULK[action][0]} ${about}`,
  ));
}

// Buttons for all that match a filter, in an element that is hidden when there are none.
export function offerBulk(where, about, search, actions, label = `All ${about}, on every page:`) {
  const buttons = bulkButtons(about, search, actions);
  where.hidden = buttons.length === 0;
  where.replaceChildren(el("span", {}, label), ...buttons);
}

async function actOnAll(action, about, search) {
  const [word, past, text, fields = []] = BULK[action];
  const step = { action, search, after: "", before: "" };
  let count = 0;
  let instead = null;
  try {
    const isAll = await working("Counted", null, async () => {
      const found = await nextStep({ ...step, dry_run: true }, step);
      count += found.done;
      instead = found.instead;
      return { done: count, more: step.after !== "" };
    });
    if (!isAll) return say("Nothing was done.");
  } catch (error) {
    return say(error.message, true);
  }
  if (count === 0) return say(`No matching job is in a state that allows this action.${insteadText(instead)}`);
  const title = `${word.replace(" all", "")} ${many(count, "job")}?`;
  const given = await confirmed(title, word, `These are all ${about}. ${text}`, [...fields, REASON]);
  if (given !== null) await carryOut({ ...step, after: "", ...sendTime(given) }, count, past);
}

// The Jobs view offers the action where its jobs are listed.
function insteadText(other) {
  if (!other) return "";
  const tabs = new Set(other.states.map(groupTitle));
  return ` ${other.advice} ${BULK[other.action][0]} in Jobs${tabs.size === 1 ? `, on the tab ${[...tabs][0]}` : ""}.`;
}

async function carryOut(step, count, past) {
  let [done, passedOver] = [0, 0];
  const result = () => `${past} ${many(done, "job")}${passedOver ? `; ${number(passedOver)} left unchanged: modified concurrently, or refused because of the queue's policy, a deadline or a dependency` : ""}.`;
  await doing(async () => {
    try {
      const isAll = await working(past, count, async () => {
        const found = await nextStep(step, step);
        done += found.done;
        passedOver += found.passed_over;
        return { done, more: step.after !== "" };
      });
      return isAll ? result() : `Stopped. ${result()} The others are unchanged.`;
    } catch (error) {
      const last = error.isLost ? " The step in progress may have been done, too." : "";
      throw new Error(`${error.message.replace(/\.$/, "")}. ${result()}${last} The others are unchanged.`);
    }
  }, say); // where the progress bar was, which follows the user
}

async function nextStep(body, step) {
  const found = await post("ui/act", body);
  step.after = found.next_after ?? "";
  step.before = found.before;
  return found;
}
