// Home: what is wrong, then queues that do something; those that do nothing are folded.
import { $, duration, el, keepRows, liveCount, many, note, now, queueLink, setCount, setText, svg } from "./dom.js";
import { askJson, isNarrowed, may } from "./gateway.js";
import { pauseButton } from "./acts.js";
import { FindingList } from "./findings.js";
import { currentRates } from "./rates.js";
import { limitsButton, limitWords } from "./limits.js";
import { showSlots } from "./slots.js";

const WINDOW = 3600; // seconds that a chart shows at most
const STEP = 10; // seconds between two of its points
const LATE = 60; // seconds that a point may come late; what is further ahead is of a clock that was set back since
const LEAST_WINDOW = 60;
const SAME_AGE = 5; // seconds; the age and the wait are read one after the other
const DOING = ["pending", "scheduled", "waiting", "processing", "retrying", "dlq"];

const ages = new Map(); // queue → [[second, age]]
const counts = new Map(); // queue → [[second, enqueued, completed]]
let sampled = new Map(); // queue → [[second, enqueue rate, completion rate, age]], from the database
let earliest = Infinity;
let latest = []; // the queues as they were last seen
let limits = null; // queue → its limits, of those that have some; null: they cannot be seen

// The latest point, and before it one every few seconds.
function remember(series, queue, point) {
  const points = series.get(queue) ?? [];
  while (points.length > 0 && points.at(-1)[0] > point[0] + LATE) points.pop();
  if (points.length > 0 && points.at(-1)[0] >= point[0]) return;
  if (points.length > 1 && point[0] - points.at(-2)[0] < STEP) points.pop();
  points.push(point);
  while (points.length > 1 && points[1][0] < point[0] - WINDOW) points.shift();
  series.set(queue, points);
}

// What the gateway saw before this page was opened.
export function showPast(past) {
  loadSamples();
  for (const [series, seen] of [[ages, past.ages], [counts, past.counts]]) {
    for (const [queue, points] of Object.entries(seen)) {
      for (const point of points) remember(series, queue, point);
      earliest = Math.min(earliest, points[0][0]);
    }
  }
}

// What the database sampled, also before the gateway started.
async function loadSamples() {
  const found = await askJson("ui/throughput").catch(() => ({ queues: {} })); // the live data reports errors
  sampled = new Map(Object.entries(found.queues));
  for (const points of sampled.values()) earliest = Math.min(earliest, points[0][0]);
  keepRows($("#queues table"), latest, (queue) => queue.queue, makeQueue, updateQueue);
  fold(latest);
}

function rememberAll(picture) {
  const at = now() / 1000;
  earliest = Math.min(earliest, at);
  for (const queue of picture.queues.rows ?? []) remember(ages, queue.queue, [at, queue.oldest_ready_age ?? 0]);
  for (const total of picture.totals.rows ?? []) {
    if (total.counted_at) {
      remember(counts, total.queue, [Date.parse(total.counted_at) / 1000, total.enqueued, total.completed]);
    }
  }
}

// Jobs a second between two counts: [second, rate].
function rates(queue, column) {
  const points = counts.get(queue) ?? [];
  return points.slice(1).map((point, n) => {
    const before = points[n];
    return [point[0], Math.max(0, point[column] - before[column]) / (point[0] - before[0])];
  });
}

// The same, preceded by the sampled rates. Each of those holds from the sample before it.
function allRates(queue, column) {
  const own = rates(queue, column);
  const [from, to] = [now() / 1000 - WINDOW, own[0]?.[0] ?? Infinity];
  const earlier = (sampled.get(queue) ?? []).flatMap((point, n, points) => (
    [points[n - 1] ?? point, point].map(([at]) => [at, point[column]])
  ));
  return [...earlier.filter(([at, value]) => value !== null && at > from && at < to), ...own];
}

// The same rates with the time that each covers, for currentRates.
function intervals(queue, column) {
  const [points, samples] = [counts.get(queue) ?? [], sampled.get(queue) ?? []];
  const own = rates(queue, column).map(([to, value], n) => ({ from: points[n][0], to, value }));
  const earlier = samples.slice(1).map((point, n) => ({ from: samples[n][0], to: Math.min(point[0], own[0]?.from ?? Infinity), value: point[column] }));
  return own.length === 0 ? [] : [...earlier.filter(({ from, to, value }) => value !== null && from < to), ...own];
}

// The ages that the gateway saw, preceded by the sampled ones.
function allAges(queue) {
  const own = ages.get(queue) ?? [];
  const [from, to] = [now() / 1000 - WINDOW, own[0]?.[0] ?? Infinity];
  const earlier = (sampled.get(queue) ?? []).map(([at, , , age]) => [at, age]);
  return [...earlier.filter(([at, age]) => age !== null && at > from && at < to), ...own];
}

// Charts ---------------------------------------------------------------------------------------

function draw(chart, lines) {
  const end = now() / 1000;
  const span = Math.min(WINDOW, Math.max(LEAST_WINDOW, end - earliest));
  const most = Math.max(1e-9, ...lines.flatMap(([, points]) => points.map((point) => point[1])));
  for (const [name, points] of lines) {
    const path = points
      .filter(([at]) => at >= end - span)
      .map(([at, value]) => {
        const x = (100 * (at - end + span)) / span;
        return `${x.toFixed(2)},${(27 - (25 * value) / most).toFixed(2)}`;
      });
    $(`path.${name}`, chart).setAttribute("d", path.length > 1 ? `M${path.join("L")}` : "");
  }
}

function makeChart(...names) {
  const chart = svg("svg", { class: "chart", viewBox: "0 0 100 28", preserveAspectRatio: "none", role: "img" });
  chart.append(svg("line", { x1: 0, x2: 100, y1: 27.5, y2: 27.5 }));
  for (const name of names) chart.append(svg("path", { class: name }));
  return chart;
}

function figures(where, parts) {
  while (where.children.length < parts.length) where.append(el("b"), " ");
  parts.forEach(([name, text], n) => {
    where.children[n].className = name;
    setText(where.children[n], text);
  });
}

// Queues ---------------------------------------------------------------------------------------

function makeQueue(queue) {
  const figure = () => el("span", { class: "figure" });
  return el(
    "tr", {},
    el("th", { scope: "row" }, queueLink(queue.queue), el("span", { class: "sub" })),
    ...DOING.map(() => el("td", { class: "number" })),
    el("td", {}, el("div", {}, makeChart("in", "out"), figure())),
    el("td", {}, el("div", {}, makeChart("age"), figure())),
    el("td", { class: "actions" }),
  );
}

function updateQueue(row, queue) {
  const keys = liveCount([queue], ["blocked_keys"]);
  const parts = [
    queue.policy, queue.is_paused ? "paused" : null, queue.blocked_keys ? `${keys} ${keys === "1" ? "key" : "keys"} blocked` : null,
    ...limitWords(limits?.get(queue.queue)),
  ];
  setText($(".sub", row), parts.filter(Boolean).join(" · "));
  DOING.forEach((name, n) => {
    const amount = liveCount([queue], name === "retrying" ? ["retrying", "recovered"] : [name]);
    const cell = row.cells[n + 1];
    setText(cell, amount);
    cell.className = `number${amount === "0" || amount === "0+" ? " zero" : name === "dlq" ? " bad" : ""}`;
  });
  const [rateCell, ageCell, actions] = [row.cells[7], row.cells[8], row.cells[9]];
  draw($("svg", rateCell), [["in", allRates(queue.queue, 1)], ["out", allRates(queue.queue, 2)]]);
  const [nowIn, nowOut] = currentRates([1, 2].map((column) => intervals(queue.queue, column)));
  $("svg", rateCell).setAttribute("aria-label", `${nowIn} enqueued, ${nowOut} completed`);
  figures($(".figure", rateCell), [["in", nowIn], ["out", nowOut]]);
  draw($("svg", ageCell), [["age", allAges(queue.queue)]]);
  const age = queue.oldest_ready_age === null ? "–" : duration(queue.oldest_ready_age);
  $("svg", ageCell).setAttribute("aria-label", `the next job is ${age} old`);
  const wait = queue.ready_wait;
  const differs = wait !== null && queue.oldest_ready_age - wait > SAME_AGE;
  figures($(".figure", ageCell), [["age", age], ["sub", differs ? `ready for ${duration(wait)}` : ""]]);
  offerActions(actions, queue);
}

// Buttons stay the same elements until others are offered.
export function offerActions(where, queue) {
  const pauses = may(queue.is_paused ? "resume_queue" : "pause_queue", queue.queue);
  const limitsIt = limits !== null && may("set_queue_limits", queue.queue);
  const offered = JSON.stringify([pauses, queue.is_paused, limitsIt, queue.policy]);
  if (where.dataset.offered === offered) return;
  where.dataset.offered = offered;
  where.replaceChildren(...[
    pauses ? pauseButton(queue.queue, queue.is_paused) : null,
    limitsIt ? limitsButton(queue, () => limits?.get(queue.queue)) : null,
  ].filter(Boolean));
}

// Queues follow their first finding. The others stay in name order.
function inOrderOf(findings, queues) {
  const places = new Map(findings.map(({ queue }, n) => [queue, n]).reverse());
  const place = ({ queue }) => places.get(queue) ?? findings.length;
  return queues.toSorted((one, other) => place(one) - place(other));
}

function isIdle(queue) {
  const isStill = [1, 2].every((column) => allRates(queue.queue, column).every(([, value]) => value === 0));
  return isStill && !queue.is_paused && queue.recovered === 0 && DOING.every((name) => queue[name] === 0);
}

let showsIdle = false;

function fold(queues) {
  const wanted = $("#queue-filter").value.trim().toLowerCase();
  const rows = $("#queues tbody").made ?? new Map();
  let idle = 0;
  for (const queue of queues) {
    const fits = queue.queue.toLowerCase().includes(wanted);
    const folds = isIdle(queue) && !showsIdle && wanted === "";
    idle += isIdle(queue);
    rows.get(queue.queue).hidden = !fits || folds;
  }
  const more = $("#idle");
  more.hidden = idle === 0 || wanted !== "";
  more.setAttribute("aria-expanded", String(showsIdle));
  setText(more, `${showsIdle ? "Hide" : "Show"} ${many(idle, "idle queue")}`);
  $("#queues table").classList.toggle("empty", ![...rows.values()].some((row) => !row.hidden));
}

// What is wrong --------------------------------------------------------------------------------

const findingList = new FindingList($("#health"), $("#notes"), true);
const FAILED_CHECK = {
  kind: "health", severity: "warning", queue: null, subject: {}, action: null,
  advice: "Problems may be missing here. The gateway keeps trying.",
};

function showFindings(picture) {
  const error = picture.findings?.error;
  const failed = error === undefined ? [] : [{ ...FAILED_CHECK, headline: `The check failed: ${error}` }];
  const findings = [...failed, ...(picture.findings?.rows ?? [])];
  findingList.show(findings, picture);
  const isFine = findings.every(({ severity }) => severity === "info");
  setText($("#fine"), isFine && !picture.queues.error ? "No problems." : "");
  $("#fine").classList.remove("bad");
}

export function showHome(picture) {
  rememberAll(picture);
  const section = $("#queues");
  latest = inOrderOf(picture.findings?.rows ?? [], picture.queues.rows ?? []);
  limits = picture.limits.rows ? new Map(picture.limits.rows.map((limit) => [limit.queue, limit])) : null;
  setCount(section, latest.length);
  const failed = picture.queues.error;
  const none = isNarrowed() ? "You have access to no queue." : "There is no queue yet.";
  note(section, failed ?? (latest.length === 0 ? none : ""), failed !== undefined);
  keepRows($("table", section), latest, (queue) => queue.queue, makeQueue, updateQueue);
  fold(latest);
  showSlots($("#slots"), picture.slots ?? []);
  showFindings(picture);
}

// Without a connection, nobody knows that all is well.
export function showUnknown() {
  if ($("#health").children.length > 0) return;
  setText($("#fine"), "Not connected: current problems are unknown.");
  $("#fine").classList.add("bad");
}

export function startHome() {
  $("#idle").addEventListener("click", () => { showsIdle = !showsIdle; fold(latest); });
  $("#queue-filter").addEventListener("input", () => fold(latest));
}
