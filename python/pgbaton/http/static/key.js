// One key as a timeline: its finished jobs, the holder with its attempts, and the jobs that wait behind it.
import { $, el, jobLink, many, note, now, number, payloadText, queueLink, setNow, setText, setTime, stateBadge, timeOf, turns } from "./dom.js";
import { askJson, may } from "./gateway.js";
import { jobButtons, pauseKeyButton } from "./acts.js";
import { attemptList } from "./job.js";

const PAGE = 20;
const MAX_WAITING = 1000;
const MAX_COUNTED = 10_000; // from here on, get_key's count is a lower bound
const AUTOMATIC_STEPS = 40; // requests for earlier jobs before the user has to ask for more
const FINISHED = "completed,stopped,unscheduled,unknown_stopped,given_up,failed";
const PAUSABLE = ["fifo", "singleton", "stately"];
const turn = turns();
let shown = null; // the key and what is known of it; an answer for an earlier `shown` is dropped

export function openKey(queue, key) {
  // `after` is where the history search continues: "" at its start, null at its end.
  shown = { queue, key, limit: PAGE, live: null, earlier: new Map(), after: "", isSearching: false };
  setText($("#key-title"), `Key ${key}`);
  for (const part of ["summary", "actions", "earlier", "holder", "waiting", "progress"]) fill($(`#key-${part}`), null, () => []);
  $("#key-more-earlier").hidden = $("#key-more-waiting").hidden = true;
  note($("#key"), "");
  return loadKey();
}

export async function loadKey() {
  const view = shown;
  if (view === null) return;
  const isLast = turn();
  try {
    const wanted = new URLSearchParams({ key: view.key, limit: view.limit });
    const live = await askJson(`ui/queues/${encodeURIComponent(view.queue)}/key?${wanted}`);
    if (!isLast()) return;
    const before = view.live;
    view.live = live;
    setNow(live.at);
    note($("#key"), "");
    if (before === null) searchEarlier(view);
    else await refreshEarlier(view, before);
    draw(view);
  } catch (error) {
    if (isLast()) note($("#key"), error.message, true);
  }
}

const lineOf = ({ holder, waiting }) => [...(holder ? [holder] : []), ...waiting];

// In a FIFO queue every unfinished job is in the line, except for dead letters that released the key.
async function findJobs(view, more) {
  const state = view.live.key.policy === "fifo" ? FINISHED : "";
  const found = await askJson(`ui/jobs?${new URLSearchParams({ queue: view.queue, key: view.key, state, ...more })}`);
  for (const job of found.jobs) view.earlier.set(job.id, job);
  return found;
}

// Re-reads the listed jobs that can have changed, and the newest ones, which may have come and gone meanwhile.
async function refreshEarlier(view, before) {
  const inLine = new Set(lineOf(view.live).map((job) => job.id));
  const open = [...view.earlier.values()].filter((job) => job.ended_at === null || (job.state === "failed" && job.resolution === null));
  const ids = [...new Set([...lineOf(before), ...open].map((job) => job.id))].filter((id) => !inLine.has(id));
  for (let from = 0; from < ids.length; from += 50) {
    const some = ids.slice(from, from + 50);
    const found = new Set((await findJobs(view, { ids: some.join(",") })).jobs.map((job) => job.id));
    for (const id of some) if (!found.has(id)) view.earlier.delete(id);
  }
  await findJobs(view, { limit: PAGE });
}

// A request may cover only a part of the history, so hits are shown as they come, newest first.
async function searchEarlier(view) {
  view.isSearching = true;
  try {
    let hits = 0;
    for (let step = 0; step < AUTOMATIC_STEPS && hits < PAGE && view.after !== null && isOpen(view); step += 1) {
      const found = await findJobs(view, { after: view.after, limit: PAGE - hits });
      view.after = found.next_after;
      hits += found.jobs.length;
      draw(view);
    }
  } catch (error) {
    if (view === shown) note($("#key"), error.message, true);
  }
  view.isSearching = false;
  draw(view);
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
  const { key, holder, attempts, waiting } = view.live;
  const isPaused = key.paused_at !== null;
  const status = holder === null ? (key.waiting_count > 0 ? "Waiting" : "No holder")
    : { failed: "Blocked", retry: "Retrying", active: "Running", cancelling: "Running" }[holder.state] ?? "Pending";
  const count = `${number(key.waiting_count)}${key.waiting_count >= MAX_COUNTED ? "+" : ""} waiting`;
  fill($("#key-summary"), [key.queue, status, count, key.paused_at], () => [
    el("span", { class: `badge ${holder?.state ?? ""}` }, status), " ", queueLink(key.queue), ` · ${key.policy} · ${count}`,
    ...(isPaused ? [" · paused ", timeOf(key.paused_at)] : []),
  ]);
  const canPause = PAUSABLE.includes(key.policy) && may(isPaused ? "resume_key" : "pause_key", key.queue);
  fill($("#key-actions"), [isPaused, canPause], () => [canPause && pauseKeyButton(key.queue, view.key, isPaused)]);

  const inLine = new Set(lineOf(view.live).map((job) => job.id));
  const order = (job) => (job.ended_at === null ? Number.MAX_SAFE_INTEGER : Date.parse(job.ended_at));
  const earlier = [...view.earlier.values()].filter((job) => !inLine.has(job.id))
    .sort((one, other) => order(one) - order(other) || Number(BigInt(one.id) - BigInt(other.id)));
  fill($("#key-earlier"), earlier, () => earlier.map((job) => entry(job, job.state === "failed" && job.resolution === null && actions(job))));
  fill($("#key-holder"), [holder, attempts], () => [holder && holderEntry(holder, attempts)]);
  fill($("#key-waiting"), waiting, () => waiting.map((job) => entry(job)));

  const none = earlier.length + inLine.size === 0 ? "This key has no jobs." : "No earlier jobs.";
  setText($("#key-progress"), view.isSearching ? "Searching for earlier jobs…" : view.after === null ? none : "");
  $("#key-more-earlier").hidden = view.isSearching || view.after === null;
  const left = key.waiting_count - waiting.length;
  $("#key-more-waiting").hidden = left <= 0 || view.limit >= MAX_WAITING;
  setText($("#key-more-waiting"), `Show more of the ${many(left, "other waiting job")}`);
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
    searchEarlier(shown);
    draw(shown);
  });
  $("#key-more-waiting").addEventListener("click", () => {
    shown.limit = Math.min(MAX_WAITING, shown.limit * 5);
    loadKey();
  });
}
