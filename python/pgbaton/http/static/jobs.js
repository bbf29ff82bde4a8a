// Jobs that fit a filter, which stands in the address, and what is done to all of them.
import { $, el, fromLocal, jobLink, keepRows, keyLine, many, note, number, payloadText, queueLink, setText, setTime, stateBadge, toLocal, turns, whileLoading } from "./dom.js";
import { askJson } from "./gateway.js";
import { offerBulk } from "./acts.js";
import { working } from "./asking.js";
import { STATE_NAMES } from "./states.js";
import { showTabs, startTabs } from "./tabs.js";

const PAUSE = 400; // milliseconds without a further change: the form says what is wanted
const TIMES = ["created_after", "created_before", "ended_after", "ended_before"];
const PAGE = 50;
const SUGGESTED = { type: (job) => job.job_type, tag: (job) => job.tags, key: (job) => job.singleton_key, worker: (job) => job.worker_id };
const MAX_SUGGESTED = 200;
let rows = [];
let nextAfter = null;
let filter = new URLSearchParams(); // that of the jobs that are shown: the form may have been changed since
const turn = turns();

// What the form says. A time that was not changed stays the instant of the address, to the microsecond, and in the
// hour that comes twice.
function inForm() {
  const given = new URLSearchParams();
  for (const { name, value, dataset, type, checked } of $("#search").elements) {
    if (!name || value === "" || (type === "checkbox" && !checked)) continue;
    const instant = () => (dataset.shown === value ? dataset.instant : fromLocal(value));
    given.set(name, TIMES.includes(name) ? instant() : value);
  }
  return given;
}

const search = (after = null) => whileLoading($("#jobs"), find(after));

async function find(after) {
  const isLast = turn();
  const wanted = new URLSearchParams(filter);
  if (after !== null) wanted.set("after", after);
  if (location.hash === "#jobs") history.replaceState(null, "", wanted.size ? `?${wanted}#jobs` : `${location.pathname}#jobs`);
  const section = $("#jobs");
  $("#jobs table").ariaBusy = "true";
  $("#search-more").disabled = true;
  showTabs(filter);
  const folded = [...filter.keys()].filter((name) => name !== "text" && name !== "state").length;
  setText($("#filters .count"), folded === 0 ? "" : `(${folded} active)`);
  try {
    const found = await lookedFor(wanted, isLast);
    if (!isLast()) return;
    const some = found.length === 0 ? "No jobs" : many(found.length, "job");
    note(section, nextAfter === null ? `${some} found.` : `${some} found so far; the next page has older ones.`);
  } catch (error) {
    if (!isLast()) return;
    nextAfter = null;
    show([]);
    note(section, error.message, true);
  }
  $("#search-more").disabled = nextAfter === null;
  $("#jobs table").ariaBusy = "false";
  offer();
}

// A page of jobs, shown as they are found. Each request scans a bounded part; the user can stop a long search.
async function lookedFor(wanted, isLast) {
  const found = [];
  const further = new URLSearchParams(wanted);
  await working("Found", null, async () => {
    const step = await askJson(`ui/jobs?${further}&limit=${PAGE - found.length}`);
    if (!isLast()) return { done: found.length, more: false };
    found.push(...step.jobs);
    show(found);
    nextAfter = step.next_after;
    further.set("after", nextAfter);
    return { done: found.length, more: nextAfter !== null && found.length < PAGE };
  });
  return found;
}

function show(jobs) {
  rows = jobs;
  suggest(jobs);
  showJobs();
  offerSelection();
}

// The filters suggest the values of the jobs that were listed most recently.
function suggest(jobs) {
  for (const [name, valuesOf] of Object.entries(SUGGESTED)) {
    const list = $(`#seen-${name}`);
    const values = new Set([...jobs.flatMap(valuesOf), ...[...list.options].map(({ value }) => value)].filter(Boolean));
    list.replaceChildren(...[...values].slice(0, MAX_SUGGESTED).map((value) => el("option", { value })));
  }
}

export const showJobs = () => keepRows($("#jobs table"), rows, (job) => job.id, makeFound, updateFound);

function makeFound(job) {
  const box = el("input", { type: "checkbox", value: job.id, "aria-label": `Select job ${job.id}` });
  return el(
    "tr", {},
    el("th", { scope: "row" }, el("span", { class: "pick" }, box, jobLink(job.id))),
    el("td"),
    el("td", {}, el("div", {}, queueLink(job.queue), " ", keyLine(job.queue, job.singleton_key))),
    el("td", {}, job.job_type),
    el("td", { class: "wide" }, el("div", {}, el("code", { class: "line" }, payloadText(job)), el("span", { class: "error line" }))),
    el("td", { class: "number" }), el("td", { class: "since" }), el("td", { class: "since" }),
  );
}

function updateFound(row, job) {
  const badge = stateBadge(job);
  if (row.cells[1].textContent !== badge.textContent) row.cells[1].replaceChildren(el("div", {}, badge));
  setText($(".error", row), job.error_message ?? "");
  setText(row.cells[5], number(job.attempt));
  setTime(row.cells[6], job.created_at);
  setTime(row.cells[7], job.ended_at);
}

// All that match -------------------------------------------------------------------------------

const ENDED = ["completed", "stopped", "unscheduled", "unknown_stopped", "given_up", "expired"];
const ACTIONS = {
  "": ["retry", "skip", "reschedule", "prioritize", "cancel", "requeue", "delete"], failed: ["retry", "skip", "requeue", "delete", "erase"],
  active: ["cancel"], cancelling: [],
};

const actionsOf = (state) => ACTIONS[state] ?? (ENDED.includes(state) ? ["erase"] : ["reschedule", "prioritize", "cancel", "delete"]);
const actionsOfAny = (states) => [...new Set(states.flatMap(actionsOf))];
const boxes = () => [...$("#jobs tbody").querySelectorAll("input")];

// An empty filter is no selection: nothing is offered for all jobs there are.
function offer() {
  const isOffered = filter.size > 0 && $("#jobs table").ariaBusy === "false" && !boxes().some((box) => box.checked);
  offerBulk($("#bulk"), "jobs that match", filter, isOffered ? actionsOfAny((filter.get("state") ?? "").split(",")) : []);
}

function offerSelection() {
  const ids = boxes().filter((box) => box.checked).map((box) => box.value);
  const states = rows.filter((job) => ids.includes(String(job.id))).map((job) => (job.state === "failed" && job.resolution ? "given_up" : job.state));
  offerBulk($("#selection"), "selected jobs", new URLSearchParams({ ids }), actionsOfAny(states), `${number(ids.length)} selected:`);
  Object.assign($("#select-all"), { checked: ids.length > 0 && ids.length === rows.length, indeterminate: ids.length > 0 && ids.length < rows.length });
  offer();
}

// The filter of the address, unless the form has it already: what the form cannot show counts all the same.
export function searchOnce() {
  if ($("#jobs .nothing").textContent) return searchAgain();
  const given = new URLSearchParams(location.search);
  filter = new URLSearchParams([...given].filter(([name]) => name !== "after"));
  for (const field of $("#search").elements) {
    if (!field.name) continue;
    const value = given.get(field.name) ?? "";
    if (field.type === "checkbox") field.checked = value === field.value;
    else field.value = value !== "" && TIMES.includes(field.name) ? toLocal(value) : value;
    Object.assign(field.dataset, { instant: value, shown: field.value });
  }
  if ([...filter.keys()].some((name) => name !== "text" && name !== "state")) $("#filters").open = true;
  return search(given.get("after"));
}

export const forgetSearch = () => note($("#jobs"), "");
export const searchAgain = () => search(new URLSearchParams(location.search).get("after"));

// Half a JSON value, or half a number, is nothing to look for yet.
function isWhole() {
  try {
    JSON.parse($("#search-payload").value || "null");
    return $("#search").checkValidity();
  } catch {
    return false;
  }
}

export function startJobs() {
  $("#search-state").options[0].after(...Object.entries(STATE_NAMES).map(([value, name]) => el("option", { value }, name)));
  let timer = null;
  const searchNow = () => {
    clearTimeout(timer);
    $("#bulk").hidden = true; // it is about the jobs that are still shown
    for (const box of boxes()) box.checked = false;
    $("#selection").hidden = true;
    filter = inForm();
    search();
  };
  $("#search").addEventListener("submit", (event) => {
    event.preventDefault();
    searchNow();
  });
  $("#search").addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(() => { if (isWhole() && inForm().toString() !== filter.toString()) searchNow(); }, PAUSE);
  });
  $("#search").addEventListener("reset", () => setTimeout(searchNow));
  startTabs((states) => {
    $("#search-state").value = states;
    searchNow();
  });
  $("#jobs tbody").addEventListener("change", offerSelection);
  $("#select-all").addEventListener("change", ({ target }) => {
    for (const box of boxes()) box.checked = target.checked;
    offerSelection();
  });
  $("#search-more").addEventListener("click", () => search(nextAfter));
}
