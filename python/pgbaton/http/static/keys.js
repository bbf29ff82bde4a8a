// Keys that are blocked, and keys that somebody paused.
import { $, counted, el, jobLink, keepRows, keyLink, note, now, number, relative, setText, setTime, turns, whileLoading } from "./dom.js";
import { askJson, may, queryOf } from "./gateway.js";
import { jobButtons, offerBulk, pauseKeyButton } from "./acts.js";
import { stateName } from "./states.js";

const MANY = 1000; // From here on blocked_keys may not count all that wait.
// The gateway sends no more of them (MOST_PAUSED, MOST_BLOCKED_JOBS).
const MOST_PAUSED = 1000;
const MOST_WAITING = 100;
// Where the pages begin that lead here, the one shown last.
let places = [{}];
let hasMore = false;
let rows = [];
let queues = [];
let paused = new Set(); // queue and key
const turn = turns();
const nameOf = (key) => `${key.queue}\n${key.singleton_key}`;

export async function loadBlocked() {
  const isLast = turn();
  const section = $("#blocked");
  const wanted = queryOf({ queue: $("#blocked-queue").value, key: $("#blocked-key").value, ...places.at(-1) });
  try {
    const found = await askJson(`ui/blocked?${wanted}`);
    if (!isLast()) return;
    if (found.rows.length === 0 && places.length > 1) {
      places = [{}];
      return loadBlocked();
    }
    ({ rows, has_more: hasMore } = found);
    note(section, said());
  } catch (error) {
    if (!isLast()) return;
    [rows, hasMore] = [[], false];
    note(section, error.message, true);
  }
  setText($("#blocked-page"), `page ${number(places.length)}`);
  countBlocked();
  offerAll();
  $("#blocked-before").disabled = places.length === 1;
  $("#blocked-next").disabled = !hasMore;
  showBlocked();
  await loadPaused(isLast);
  await loadBlockedJobs(isLast);
}

// A list that fits one page gives the total; otherwise it comes from the queues' counts, which know no key filter.
export function countBlocked(latest = queues) {
  queues = latest;
  const chosen = $("#blocked-queue").value;
  const total = queues.reduce((sum, queue) => sum + (chosen === "" || queue.queue === chosen ? queue.blocked_keys : 0), 0);
  const isWhole = !hasMore && places.length === 1;
  const count = isWhole ? rows.length : $("#blocked-key").value === "" ? total : 0;
  setText($("#blocked-title .count"), count === 0 ? "" : counted(count));
}

// The bulk filter cannot express part of a key, so nothing is offered while the list is filtered by one.
function offerAll() {
  const queue = $("#blocked-queue").value;
  const search = new URLSearchParams({ ...(queue && { queue }), state: "failed", holds_key: true });
  const isOffered = $("#blocked-key").value === "" && (places.length > 1 || rows.some((key) => key.state === "failed"));
  offerBulk($("#blocked-bulk"), `dead letters that block a key${queue && ` of ${queue}`}`, search, isOffered ? ["retry", "skip"] : []);
}

function said() {
  if (rows.length === 0) return "No key is blocked.";
  return !hasMore && places.length > 1 ? "These are the last ones." : "";
}

export function showBlocked() {
  keepRows($("#blocked-table"), rows, (key) => `${key.queue}\n${key.job_id}`, makeBlocked, updateBlocked);
}

function makeBlocked(blocked) {
  return el(
    "tr", {},
    el("th", { scope: "row" }, keyLink(blocked.queue, blocked.singleton_key), el("span", { class: "sub" }, blocked.queue)),
    el("td", { class: "since" }),
    el("td", {}, el("div", {}, el("span", { class: "error" }), el("span", { class: "sub" }))),
    el("td", { class: "number" }),
    el("td", { class: "number" }, jobLink(blocked.job_id)),
    el("td", { class: "actions" }),
  );
}

function updateBlocked(row, blocked) {
  setTime(row.cells[1], blocked.blocked_since);
  setText($(".error", row), blocked.last_error ?? "no error message");
  const isFailed = blocked.state === "failed";
  const next = blocked.next_run_at ? `, runs again ${Date.parse(blocked.next_run_at) > now() ? relative(blocked.next_run_at) : "now"}` : "";
  const times = blocked.attempts === 1 ? "once" : `${number(blocked.attempts)} times`;
  setText($("td .sub", row), isFailed ? `permanently failed, tried ${times}` : `tried ${times}${next}`);
  setText(row.cells[3], number(blocked.waiting_count) + (blocked.waiting_count >= MANY ? "+" : ""));
  const isPaused = paused.has(nameOf(blocked));
  setText($("th .sub", row), isPaused ? `${blocked.queue} · paused` : blocked.queue);
  const actions = row.cells[5];
  const isLater = !isFailed && blocked.next_run_at !== null && Date.parse(blocked.next_run_at) > now();
  const offered = `${blocked.state} ${isPaused} ${isLater}`;
  if (actions.dataset.offered === offered) return;
  actions.dataset.offered = offered;
  const job = {
    queue: blocked.queue, job_id: blocked.job_id, holds_key: true,
    about: `job ${blocked.job_id} of key ${blocked.singleton_key}`,
  };
  const pause = may(isPaused ? "resume_key" : "pause_key", blocked.queue) ? [pauseKeyButton(blocked.queue, blocked.singleton_key, isPaused)] : [];
  actions.replaceChildren(...jobButtons(job, blocked.state, isFailed ? ["retry", "skip"] : [...(isLater ? ["run_now"] : []), "reschedule", "cancel"]), ...pause);
}

// Paused keys ----------------------------------------------------------------------------------

// A list that may have been cut says so.
function countUpTo(section, rows, most, nothing = "") {
  const isCut = rows.length >= most;
  setText($(".count", section), rows.length === 0 ? "" : number(rows.length) + (isCut ? "+" : ""));
  note(section, rows.length === 0 ? nothing : isCut ? `These are the first ${number(most)}; there may be more.` : "");
}

async function loadPaused(isLast) {
  const section = $("#paused");
  section.hidden = $("#blocked").hidden || !may("blocked_keys");
  if (section.hidden) return;
  try {
    const found = await askJson(`ui/paused?${queryOf({ queue: $("#blocked-queue").value })}`);
    if (!isLast()) return;
    paused = new Set(found.map(nameOf));
    showBlocked();
    keepRows($("table", section), found, nameOf, makePaused, (row, key) => setTime(row.cells[1], key.paused_at));
    countUpTo(section, found, MOST_PAUSED, "No key is paused.");
  } catch (error) {
    if (isLast()) note(section, error.message, true);
  }
}

function makePaused(key) {
  const resume = may("resume_key", key.queue) ? pauseKeyButton(key.queue, key.singleton_key, true) : null;
  return el(
    "tr", {},
    el("th", { scope: "row" }, keyLink(key.queue, key.singleton_key), el("span", { class: "sub" }, key.queue)),
    el("td", { class: "since" }),
    el("td", { class: "actions" }, resume),
  );
}

// Jobs that wait for a job that failed, or ended otherwise than completed -------------------------

async function loadBlockedJobs(isLast) {
  const section = $("#blocked-jobs");
  let found = [];
  try {
    if (may("blocked_jobs")) found = await askJson(`ui/blocked_jobs?${queryOf({ queue: $("#blocked-queue").value })}`);
    if (!isLast()) return;
    countUpTo(section, found, MOST_WAITING);
  } catch (error) {
    if (!isLast()) return;
    setText($(".count", section), "");
    note(section, error.message, true);
  }
  section.hidden = $("#blocked").hidden || (found.length === 0 && !$(".nothing", section).textContent);
  keepRows($("table", section), found, (job) => `${job.job_id} ${job.waits_for} ${job.state}`, makeBlockedJob, (row, job) => setTime(row.cells[1], job.blocked_since));
}

function makeBlockedJob(job) {
  const state = job.state === null ? "deleted or not visible" : stateName(job);
  const wanted = { queue: job.queue, job_id: job.job_id, waits: true };
  return el(
    "tr", {},
    el("th", { scope: "row" }, jobLink(job.job_id), el("span", { class: "sub" }, job.queue)),
    el("td", { class: "since" }),
    el("td", {}, el("div", {}, jobLink(job.waits_for), el("span", { class: "sub" }, state))),
    el("td", {}, el("div", {}, el("span", { class: "error" }, job.last_error ?? ""))),
    el("td", { class: "actions" }, ...jobButtons(wanted, "pending", ["stop_waiting", "cancel"])),
  );
}

export function startKeys() {
  const restart = () => {
    $("#blocked-bulk").hidden = true; // it is about the keys that are still shown
    places = [{}];
    const loaded = loadBlocked();
    for (const section of ["#blocked", "#paused"]) whileLoading($(section), loaded);
  };
  $("#blocked-queue").addEventListener("change", restart);
  $("#blocked-key").addEventListener("input", restart);
  $("#blocked-before").addEventListener("click", () => { places.pop(); loadBlocked(); });
  $("#blocked-next").addEventListener("click", () => { places.push({ since: rows.at(-1).blocked_since, job: rows.at(-1).job_id }); loadBlocked(); });
}
