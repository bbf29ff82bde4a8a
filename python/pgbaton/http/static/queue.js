// One queue: its findings, counts, charts of its history, tenants, busiest keys, workers and settings.
import { $, clock, duration, el, jobLink, keepRows, keyLink, liveCount, note, number, onTab, rate, ratePer, rateUnit, SECONDS, setText, setTime, stateBadge, turns } from "./dom.js";
import { askJson } from "./gateway.js";
import { timeChart } from "./charts.js";
import { FindingList } from "./findings.js";
import { offerActions } from "./home.js";
import { limitWords } from "./limits.js";
import { entryText } from "./lists.js";
import { groupName } from "./states.js";
import { resetTenants, showTenants, startTenants, tenantPage } from "./tenants.js";
import { markSilent } from "./workers.js";

const REFRESH = 10_000; // milliseconds; samples are a minute apart
const amount = (value) => value.toLocaleString("en", { notation: "compact", maximumSignificantDigits: 3 });
const ROUND = [...Array(12).keys()].flatMap((power) => [1, 2, 5].map((step) => step * 10 ** power));
const CLOCK = [1, 2, 5, 10, 15, 30];
const DURATIONS = [
  ...ROUND.slice(0, 9).map((ms) => ms / 1000), ...CLOCK, ...CLOCK.map((minutes) => minutes * 60),
  ...[1, 2, 3, 6, 12].map((hours) => hours * 3600), ...ROUND.map((days) => days * 86400),
];
const RATES = {
  format: (value) => (value === 0 ? "0" : rate(value)),
  formatTicks: (ticks) => ticks.map((tick) => ratePer(tick, rateUnit(ticks.at(-1)))),
  steps: (max) => ROUND.map((step) => step / 10 / SECONDS[rateUnit(max)]),
};
const CHARTS = [
  { title: "Throughput", ...RATES, series: [
    { field: "enqueue_rate", label: "enqueued", color: "in" }, { field: "completion_rate", label: "completed", color: "out" },
  ] },
  { title: "Backlog", format: amount, steps: () => ROUND, series: [
    { field: "backlog", label: "ready, waiting or retrying", color: "age" }, { field: "dead_letters", label: "failed", color: "bad" },
  ] },
  { title: "Failures", ...RATES, series: [{ field: "failure_rate", label: "failed attempts", color: "bad" }] },
  { title: "Latency", format: duration, steps: () => DURATIONS, series: [
    { field: "mean_wait_seconds", label: "mean wait (left)", color: "age" },
    { field: "mean_run_seconds", label: "mean run time (right)", color: "out", isRight: true },
  ] },
];
// The states that a tile links to, its count, and which part of them that is.
const COUNTS = [
  ["pending", ["pending"], "ready"], ["pending", ["scheduled"], "scheduled"],
  ["waiting", ["waiting"]], ["active,cancelling", ["processing"]],
  ["retry,unknown_retry", ["retrying", "recovered"]], ["failed", ["dlq"]],
];
const findingList = new FindingList($("#queue-problems"), $("#queue-notes"), false);
const turn = turns();
let charts = [];
let queue = null;
let period = "hour";
let loadedAt = -Infinity;
let picture = null;

const tileLabel = (states, part) => part ?? groupName(states.split(",")[0]);

export function openQueue(name) {
  queue = name;
  resetTenants();
  setText($("#queue-title"), `Queue ${name}`);
  $("#queue a.types").href = `#types/${encodeURIComponent(name)}`;
  $("#queue-body").hidden = true;
  $("#queue-counts").replaceChildren(...COUNTS.map(([state, , part]) => el(
    "li", {}, el("a", { class: "search", href: `?${new URLSearchParams({ queue, state })}#jobs` }, el("b"), " ", tileLabel(state, part)),
  )), el("li", {}, el("a", { href: `#blocked/${encodeURIComponent(queue)}` }, el("b"), " blocked keys")));
  $("#queue-actions").replaceChildren();
  setText($("#queue-summary"), "");
  findingList.show([], picture);
  delete $("#queue-actions").dataset.offered;
  showCounts();
  return loadQueue();
}

export function showQueue(latest) {
  picture = latest;
  if ($("#queue").hidden) return;
  showCounts();
  if (performance.now() - loadedAt > REFRESH) loadQueue();
}

function showCounts() {
  const live = picture?.queues.rows?.find((row) => row.queue === queue);
  if (live === undefined) return;
  const fields = [...COUNTS.map(([, some]) => some), ["blocked_keys"]];
  $("#queue-counts").querySelectorAll("b").forEach((where, n) => setText(where, liveCount([live], fields[n])));
  const limit = picture.limits.rows?.find((row) => row.queue === queue);
  setText($("#queue-summary"), [live.policy, live.is_paused && "paused", ...limitWords(limit)].filter(Boolean).join(" · "));
  findingList.show(picture.findings?.rows.filter((finding) => finding.queue === queue) ?? [], picture);
  offerActions($("#queue-actions"), live);
}

export async function loadQueue() {
  if (queue === null) return;
  const isLast = turn();
  loadedAt = performance.now();
  try {
    const found = await askJson(`ui/queues/${encodeURIComponent(queue)}/overview?${new URLSearchParams({ period, ...tenantPage() })}`);
    if (!isLast()) return;
    note($("#queue"), found.history.length < 2 ? "The charts fill as maintenance takes a sample every minute." : "");
    $("#queue-body").hidden = false;
    showTenants(queue, found.tenants, found.settings);
    showKeys(found.keys);
    showWorkers(found.workers);
    showSettings(found.settings);
    const marks = (found.changes ?? []).map((change) => ({ at: change.at, text: entryText(change) }));
    showChanges(marks, found.has_more_changes);
    await Promise.all(charts.map((setData) => setData(found.history, found.period, found.step, marks)));
  } catch (error) {
    if (!isLast()) return;
    $("#queue-body").hidden = true;
    note($("#queue"), error.message, true);
  }
}

function showChanges(marks, hasMore) {
  $("#queue-changes").hidden = marks.length === 0;
  setText($("#queue-changes .legend"), `Dashed lines mark them in the charts.${hasMore ? ` These are the latest ${marks.length}; Audit has the others.` : ""}`);
  const list = $("#queue-changes ol");
  if (list.dataset.shown === JSON.stringify(marks)) return;
  list.dataset.shown = JSON.stringify(marks);
  list.replaceChildren(...marks.map(({ at, text }) => el("li", {}, el("time", { datetime: at }, clock(at)), text)));
}

function showKeys(keys) {
  $("#queue-keys p").hidden = keys.length > 0;
  keepRows(
    $("#queue-keys table"), keys, (key) => JSON.stringify([queue, key.singleton_key, key.current_job_id, key.current_state]),
    (key) => el(
      "tr", {}, el("th", { scope: "row" }, keyLink(queue, key.singleton_key)), el("td", { class: "number" }),
      el("td", {}, key.current_job_id === null ? null : el("div", {}, jobLink(key.current_job_id), " ", stateBadge({ state: key.current_state }))),
    ),
    (row, key) => setText(row.cells[1], `${key.waiting_count >= 1000 ? "~" : ""}${number(key.waiting_count)}`),
  );
}

function showWorkers(workers) {
  $("#queue-workers p").hidden = workers.length > 0;
  keepRows(
    $("#queue-workers table"), workers, (worker) => worker.worker_id,
    (worker) => el("tr", {}, el("th", { scope: "row" }, worker.worker_id), el("td", { class: "number" }), el("td", { class: "since" })),
    (row, worker) => {
      setText(row.cells[1], number(worker.running_jobs));
      setTime(row.cells[2], worker.heartbeat_at);
      markSilent(row.cells[0], worker);
    },
  );
}

function showSettings(settings) {
  const backoff = settings.retry_backoff ? `, exponential up to ${duration(settings.retry_delay_max)}` : "";
  const facts = [
    ["Description", settings.description],
    ["Policy", settings.policy],
    ["On permanent failure", settings.policy === "fifo" ? settings.on_exhausted : null],
    ["Max attempts", settings.max_attempts === null ? "unlimited" : number(settings.max_attempts)],
    ["Retry delay", settings.backoff_schedule?.map(duration).join(", ") || duration(settings.retry_delay) + backoff],
    ["Lease", duration(settings.lease)],
    ["Retention", duration(settings.retention)],
    ["Dead letter retention", settings.dead_letter_retention === null ? "unlimited" : duration(settings.dead_letter_retention)],
  ];
  $("#queue-settings dl").replaceChildren(...facts.flatMap(([name, value]) => (value === null ? [] : [el("dt", {}, name), el("dd", {}, value)])));
}

export function startQueue() {
  startTenants(loadQueue);
  charts = CHARTS.map((chart) => timeChart($("#queue-charts"), chart));
  onTab($("#queue-period"), (chosen) => {
    period = chosen;
    loadQueue();
  });
  $("#queue-key").addEventListener("submit", (event) => {
    event.preventDefault();
    location.hash = keyLink(queue, $("#queue-key input").value).hash;
  });
}
