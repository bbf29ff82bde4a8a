// One key as a timeline: its finished jobs, the holder with its attempts, and the jobs that wait behind it.
import { $, el, jobLink, many, note, now, number, payloadText, queueLink, setNow, setText, setTime, stateBadge, timeOf, turns } from "./dom.js";
import { askJson, may, queryOf } from "./gateway.js";
import { jobButtons, pauseKeyButton } from "./acts.js";
import { attemptList } from "./job.js";
import { editButton } from "./payload.js";
import { groupTitle } from "./states.js";
import { causeList } from "./why.js";

const PAGE = 20;
const MAX_WAITING = 1000;
const MAX_COUNTED = 10_000; // from here on, get_key's count is a lower bound
const MAX_ROWS = 50; // of one request
const MAX_PAUSE = 20_000; // milliseconds
const FINISHED = "completed,stopped,unscheduled,unknown_stopped,given_up,failed";
const UNFINISHED = "waiting,pending,active,retry,unknown_retry,cancelling";
const PAUSABLE = ["fifo", "singleton", "stately"];
const IN_TIMELINE = ["running", "cancelling", "failed", "payload", "backoff", "delay", "paused key", "next claim"];
const turn = turns();
let shown = null; // the key and what is known of it; an answer for an earlier `shown` is dropped

export function openKey(queue, key) {
  // `wanted`: how many earlier jobs to list. `hasMore`: there are others before them.
  shown = { queue, key, limit: PAGE, wanted: PAGE, live: null, earlier: [], hasMore: false, isSearching: true, idleUntil: 0 };
  setText($("#key-title"), `Key ${key}`);
  for (const part of ["summary", "locked", "causes", "actions", "earlier", "holder", "waiting", "progress"]) fill($(`#key-${part}`), null, () => []);
  $("#key-more-earlier").hidden = $("#key-more-waiting").hidden = true;
  note($("#key"), "");
  return loadKey();
}

// A key with a long history is refreshed less often, since a search reads all its jobs.
export function refreshKey() {
  return shown === null || performance.now() < shown.idleUntil ? null : loadKey();
}

export async function loadKey() {
  const view = shown;
  if (view === null) return;
  const isLast = turn();
  const startedAt = performance.now();
  view.idleUntil = Infinity;
  try {
    const wanted = new URLSearchParams({ key: view.key, limit: view.limit });
    const live = await askJson(`ui/queues/${encodeURIComponent(view.queue)}/key?${wanted}`);
    if (!isLast()) return;
    setNow(live.at);
    note($("#key"), "");
    if (view.live === null) { // the first time, the line does not wait for the history
      view.live = live;
      draw(view);
    }
    const found = await findEarlier(view, live);
    if (!isLast()) return;
    Object.assign(view, found, { live, isSearching: false });
    draw(view);
  } catch (error) {
    if (isLast()) note($("#key"), error.message, true);
  } finally {
    if (isLast()) view.idleUntil = performance.now() + Math.min(MAX_PAUSE, 2 * (performance.now() - startedAt));
  }
}

const lineOf = ({ holder, waiting }) => [...(holder ? [holder] : []), ...waiting];

// The jobs above the line, in the server's order: those that had ended when the line was read, as they ran. In a FIFO
// queue all others are in the line.
async function findEarlier(view, live) {
  const searches = [...(live.key.policy === "fifo" ? [] : [{ state: UNFINISHED }]), { state: FINISHED, ended_before: live.at }];
  const jobs = new Map(); // newest first
  let after = null;
  for (const search of searches) {
    after = "";
    while (after !== null && jobs.size < view.wanted && isOpen(view)) {
      const limit = Math.min(MAX_ROWS, view.wanted - jobs.size);
      const found = await askJson(`ui/jobs?${queryOf({ queue: view.queue, key: view.key, ...search, after, limit })}`);
      for (const job of found.jobs) jobs.set(job.id, job);
      after = found.next_after;
    }
  }
  return { earlier: [...jobs.values()].reverse(), hasMore: after !== null };
}

const isOpen = (view) => view === shown && !$("#key").hidden;

// Keeps the elements, and with them the focus and open tracebacks, until their data changes.
function fill(where, data, make) {
  const text = JSON.stringify(data);
  if (where.dataset.shown === text) return;
  where.dataset.shown = text;
  where.replaceChildren(...make().filter(Boolean));
}

function draw(view) {
  if (view !== shown) return;
  const { key, holder, attempts, waiting, causes = [] } = view.live;
  const isPaused = key.paused_at !== null;
  const status = holder === null ? (key.waiting_count > 0 ? "Waiting" : "No holder")
    : holder.state === "failed" ? "Blocked" : groupTitle(holder.state);
  const count = `${number(key.waiting_count)}${key.waiting_count >= MAX_COUNTED ? "+" : ""} waiting`;
  fill($("#key-summary"), [key.queue, status, count, key.paused_at], () => [
    el("span", { class: `badge ${holder?.state ?? ""}` }, status), " ", queueLink(key.queue), ` · ${key.policy} · ${count}`,
    ...(isPaused ? [" · paused ", timeOf(key.paused_at)] : []),
  ]);
  fill($("#key-locked"), key.why_locked, () => [key.why_locked]);
  // The timeline shows the state of the first job, and has the buttons of the holder and the key.
  const first = lineOf(view.live)[0];
  const isFirst = (cause) => String(cause.job_id) === String(first?.id);
  const others = causes.filter((cause) => !(isFirst(cause) && IN_TIMELINE.includes(cause.kind)));
  const has = (action, cause) => isFirst(cause) && holder !== null && action === "cancel_jobs";
  fill($("#key-causes"), others, () => causeList(others, first?.id, has));
  const canPause = PAUSABLE.includes(key.policy) && may(isPaused ? "resume_key" : "pause_key", key.queue);
  fill($("#key-actions"), [isPaused, canPause], () => [canPause && pauseKeyButton(key.queue, view.key, isPaused)]);

  const inLine = new Set(lineOf(view.live).map((job) => job.id));
  const earlier = view.earlier.filter((job) => !inLine.has(job.id));
  fill($("#key-earlier"), earlier, () => earlier.map((job) => entry(job, job.state === "failed" && job.resolution === null && actions(job))));
  fill($("#key-holder"), [holder, attempts], () => [holder && holderEntry(holder, attempts)]);
  fill($("#key-waiting"), waiting, () => waiting.map((job) => entry(job)));

  const none = earlier.length + inLine.size === 0 ? "This key has no jobs." : "No earlier jobs.";
  setText($("#key-progress"), view.isSearching ? "Searching for earlier jobs…" : view.hasMore ? "" : none);
  $("#key-more-earlier").hidden = view.isSearching || !view.hasMore;
  const left = key.waiting_count - waiting.length;
  $("#key-more-waiting").hidden = left <= 0 || view.limit >= MAX_WAITING;
  setText($("#key-more-waiting"), `Show more of the ${key.waiting_count >= MAX_COUNTED ? `${number(left)}+ other waiting jobs` : many(left, "other waiting job")}`);
  for (const time of $("#key").querySelectorAll("time")) setTime(time, time.dateTime);
}

function entry(job, ...more) {
  const [word, at] = job.ended_at === null ? ["enqueued ", job.created_at] : [job.state === "failed" ? "failed " : "finished ", job.ended_at];
  const showsError = job.state === "failed" && !job.holds_key;
  return el(
    "li", { class: job.state },
    el(
      "div", { class: "entry" }, jobLink(job.id), stateBadge(job), el("b", { class: "line" }, job.job_type),
      el("code", { class: "line" }, payloadText(job)),
      el("span", { class: "quiet" }, job.attempt > 1 ? `${number(job.attempt)} attempts, ` : "", word, timeOf(at)),
    ),
    showsError ? el("p", { class: "error" }, job.error_message ?? "") : null,
    ...more.filter(Boolean),
  );
}

function actions(job) {
  const isLater = job.run_at !== null && Date.parse(job.run_at) > now();
  const names = { failed: ["retry", "skip"], active: ["cancel"], cancelling: [] }[job.state] ?? [...(isLater ? ["run_now"] : []), "cancel"];
  const buttons = jobButtons({ queue: job.queue, job_id: job.id, holds_key: job.holds_key }, job.state, names);
  const edit = ["failed", "retry"].includes(job.state) && editButton(job);
  if (edit) buttons.splice(1, 0, edit);
  return buttons.length > 0 && el("p", { class: "tools" }, ...buttons);
}

function holderEntry(job, attempts) {
  const tried = `Attempt ${number(job.attempt)}${job.max_attempts === null ? "" : ` of ${number(job.max_attempts)}`}`;
  const isLater = job.state !== "failed" && job.run_at !== null && Date.parse(job.run_at) > now();
  return entry(
    job,
    el("p", { class: "quiet" }, "Holds the key. ", job.attempt > 0 ? `${tried}. ` : "", ...(isLater ? ["Runs ", timeOf(job.run_at), "."] : [])),
    actions(job),
    attempts.length > 0 && attemptList(job, attempts, false),
  );
}

export function startKey() {
  $("#key-more-earlier").addEventListener("click", () => {
    shown.wanted += PAGE;
    shown.isSearching = true;
    draw(shown);
    loadKey();
  });
  $("#key-more-waiting").addEventListener("click", () => {
    shown.limit = Math.min(MAX_WAITING, shown.limit * 5);
    loadKey();
  });
}
