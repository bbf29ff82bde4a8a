// Workers, schedules, and the audit.
import { $, clock, el, jobLink, keepRows, keyLine, note, now, number, queueLink, relative, setCount, setText, setTime, timeOf, turns, whileLoading } from "./dom.js";
import { askJson, isNarrowed, queryOf } from "./gateway.js";
import { scheduleButtons } from "./acts.js";
import { markSilent, offerRelease } from "./workers.js";

export function showWorkers(part) {
  const section = $("#workers");
  const rows = part.rows ?? [];
  setCount(section, rows.length);
  note(section, part.error ?? (rows.length === 0 ? "No worker holds jobs or waits for them, and none sent a heartbeat within the last day." : ""), part.error !== undefined);
  keepRows($("table", section), rows, (worker) => worker.worker_id, makeWorker, updateWorker);
}

function makeWorker(worker) {
  return el(
    "tr", {},
    el("th", { scope: "row" }, worker.worker_id),
    el("td", { class: "number" }), el("td", { class: "number" }),
    el("td"), el("td"), el("td", { class: "since" }), el("td", { class: "since" }), el("td", { class: "actions" }),
  );
}

const MAX_TYPES = 3; // of a worker, before they fold

// `handled` is [[queue, job types]]; no types means all.
function handledBy(handled) {
  const count = handled.flatMap(([, types]) => types).length;
  const isFolded = count > MAX_TYPES;
  const queues = handled.flatMap(([queue, types]) => [", ", queueLink(queue), isFolded || types.length === 0 ? "" : ` (${types.join(", ")})`]);
  const lines = handled.map(([queue, types]) => el("span", { class: "sub" }, `${queue}: ${types.join(", ") || "all"}`));
  return el("div", {}, ...queues.slice(1), isFolded ? el("details", {}, el("summary", {}, `${number(count)} job types`), ...lines) : null);
}

function updateWorker(row, worker) {
  const words = [
    number(worker.running_jobs),
    worker.capacity === null ? "" : number(worker.capacity),
    (worker.tags ?? []).join(", "),
  ];
  words.forEach((text, n) => setText(row.cells[n + 1], text));
  // Without subscriptions, the database sees only the queues whose jobs a worker holds or waits for now. They add up here.
  const subscribed = worker.subscribed_queues ?? [];
  row.queues = [...new Set([...(row.queues ?? []), ...worker.queues, ...subscribed.filter(Boolean)])].sort();
  const handled = row.queues.map((queue) => {
    const types = subscribed.flatMap((name, n) => (name === queue || name === null ? [worker.subscribed_job_types[n]] : []));
    return [queue, types.includes(null) ? [] : types];
  });
  if (row.handled !== JSON.stringify(handled)) {
    row.handled = JSON.stringify(handled);
    row.cells[4].replaceChildren(handledBy(handled));
  }
  setTime(row.cells[5], worker.heartbeat_at);
  setTime(row.cells[6], worker.asleep_at);
  markSilent(row.cells[0], worker);
  offerRelease(row.cells[7], worker);
}

// Schedules ------------------------------------------------------------------------------------

const OVERDUE = 120_000; // milliseconds; maintenance runs once a minute
const scheduleTurn = turns();

export async function loadSchedules() {
  const isLast = scheduleTurn();
  const section = $("#schedules");
  try {
    const rows = await askJson("ui/schedules");
    if (!isLast()) return;
    setCount(section, rows.length);
    note(section, rows.length === 0 ? "There is no schedule." : "");
    keepRows($("table", section), rows, (schedule) => schedule.name, makeSchedule, updateSchedule);
  } catch (error) {
    if (isLast()) note(section, error.message, true);
  }
}

function makeSchedule(schedule) {
  const cron = `${schedule.cron} ${schedule.time_zone}`;
  return el(
    "tr", {},
    el("th", { scope: "row" }, schedule.name, el("span", { class: "sub" }, cron)),
    el("td", {}, queueLink(schedule.queue)),
    el("td", { class: "since" }),
    el("td", {}, el("div", {}, el("span", { class: "last" }), el("span", { class: "error" }))),
    el("td", { class: "actions" }),
  );
}

function problemOf(schedule) {
  if (!schedule.expired_runs && schedule.ended_state !== "failed") return "";
  const runs = schedule.expired_runs > 1 ? `${schedule.expired_runs} runs` : "run";
  const why = schedule.ended_state === "unscheduled" ? "it never started" : schedule.ended_error?.replace(/^(.{200}).+/su, "$1…");
  return `The last ${runs} ${schedule.expired_runs ? "expired" : "failed"}${why ? `: ${why}` : ""}`;
}

function updateSchedule(row, schedule) {
  const next = schedule.next_run_at === null ? "never" : `${clock(schedule.next_run_at)}, ${relative(schedule.next_run_at)}`;
  const isOverdue = now() - Date.parse(schedule.next_run_at) > OVERDUE;
  setText(row.cells[2], schedule.is_paused ? "paused" : `${isOverdue ? "overdue: " : ""}${next}`);
  const last = $(".last", row);
  const said = schedule.last_run_at === null ? "" : `${clock(schedule.last_run_at)}, ${relative(schedule.last_run_at)}`;
  if (last.dataset.said !== `${said} ${schedule.last_job_id}`) {
    last.dataset.said = `${said} ${schedule.last_job_id}`;
    last.replaceChildren(said, ...(schedule.last_job_id === null ? [] : [", job ", jobLink(schedule.last_job_id)]));
  }
  setText($(".error", row), schedule.last_error ?? problemOf(schedule));
  const actions = row.cells[4];
  const offered = `${schedule.is_paused} ${isNarrowed()}`;
  if (actions.dataset.offered === offered) return;
  actions.dataset.offered = offered;
  actions.replaceChildren(...scheduleButtons(schedule, !isNarrowed()));
}

// Audit ----------------------------------------------------------------------------------------

let nextBefore = null;
let audited = [];
const auditTurn = turns();

export async function loadAudit(before = null) {
  const isLast = auditTurn();
  const section = $("#audit");
  const wanted = queryOf({ queue: $("#audit-queue").value, before: before ?? "" });
  try {
    const found = await askJson(`ui/audit?${wanted}`);
    if (!isLast()) return;
    audited = before === null ? found.rows : [...audited, ...found.rows];
    nextBefore = found.next_before;
    note(section, audited.length === 0 ? "No entries." : "");
  } catch (error) {
    if (!isLast()) return;
    [audited, nextBefore] = [[], null];
    note(section, error.message, true);
  }
  $("#audit-older").disabled = nextBefore === null;
  keepRows($("table", section), audited, (entry) => entry.id, makeEntry, (row, entry) => setTime(row.cells[0], entry.at));
}

function makeEntry(entry) {
  const key = entry.queue === null ? null : keyLine(entry.queue, entry.singleton_key);
  return el(
    "tr", {},
    el("th", { scope: "row", class: "since" }),
    el("td", {}, entry.actor),
    el("td", {}, entry.action),
    el("td", {}, el("div", {}, entry.queue ?? "", key)),
    el("td", { class: "number" }, entry.job_id === null ? null : jobLink(entry.job_id)),
    el("td", {}, el("div", {}, el("span", { class: "error" }, entry.reason ?? ""))),
  );
}

export const entryText = (entry) => `${entry.action} by ${entry.actor}${entry.reason ? `: ${entry.reason}` : ""}`;

// What was done to one job.
export const entryList = (entries) => el("ol", { class: "history" }, ...entries.map((entry) => el(
  "li", {}, timeOf(entry.at), entryText(entry),
)));

export function startLists() {
  $("#audit-queue").addEventListener("change", () => whileLoading($("#audit"), loadAudit()));
  $("#audit-older").addEventListener("click", () => loadAudit(nextBefore));
}
