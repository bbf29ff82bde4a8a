// Dead letters, the latest first.
import { $, counted, el, jobLink, keepRows, keyLine, note, number, queueLink, scrolling, setText, setTime, turns, whileLoading } from "./dom.js";
import { askJson, queryOf } from "./gateway.js";
import { jobButtons, offerBulk } from "./acts.js";
import { loadCauses, showCauses } from "./causes.js";
import { editButton } from "./payload.js";

const PAGE = 20;
let from = 0;
let rows = [];
const turn = turns();

export const loadDead = () => Promise.all([loadLetters(), loadCauses($("#dead-queue").value)]);

async function loadLetters() {
  const isLast = turn();
  const section = $("#dead");
  const wanted = queryOf({ queue: $("#dead-queue").value, limit: PAGE + 1, offset: from });
  let found = [];
  try {
    found = await askJson(`ui/dead?${wanted}`);
    if (!isLast()) return;
    if (found.length === 0 && from > 0) { // those of this page are gone
      from = 0;
      return loadLetters();
    }
    note(section, found.length === 0 ? "No dead letters." : "");
  } catch (error) {
    if (!isLast()) return;
    note(section, error.message, true);
  }
  $("#dead-older").disabled = found.length <= PAGE;
  $("#dead-newer").disabled = from === 0;
  rows = found.slice(0, PAGE);
  showDead();
  const queue = $("#dead-queue").value;
  const letters = new URLSearchParams(queue === "" ? { state: "failed" } : { queue, state: "failed" });
  const about = `dead letters${queue === "" ? "" : ` of ${queue}`}`;
  offerBulk($("#dead-bulk"), about, letters, found.length > 0 ? ["retry", "skip", "requeue"] : []);
}

export function showDead() {
  keepRows($("#dead-table"), rows, (job) => job.id, makeDead, (row, job) => setTime(row.cells[2], job.failed_at));
  showCauses();
}

export function countDead(queues) {
  const chosen = $("#dead-queue").value;
  const total = queues.reduce((sum, queue) => sum + (chosen === "" || queue.queue === chosen ? queue.dlq : 0), 0);
  setText($("#dead-title .count"), total ? counted(total) : "");
}

function makeDead(job) {
  const wanted = { queue: job.queue, job_id: job.id, holds_key: job.holds_key };
  const holds = job.holds_key ? el("span", { class: "badge failed" }, "blocks its key") : null;
  return el(
    "tr", {},
    el("th", { scope: "row", class: "number" }, jobLink(job.id)),
    el("td", {}, el("div", {}, queueLink(job.queue), " ", holds, keyLine(job.queue, job.singleton_key))),
    el("td", { class: "since" }),
    el("td", { class: "number" }, number(job.attempts)),
    el(
      "td", {},
      el("div", {}, el("span", { class: "error" }, job.error_message ?? "no error message"),
        el("details", {}, el("summary", {}, "Payload"), scrolling(job.payload, "Payload"), editButton(job, "Edit"))),
    ),
    el("td", { class: "actions" }, ...jobButtons(wanted, "failed", ["retry", "skip", "requeue"])),
  );
}

export function startDead() {
  $("#dead-queue").addEventListener("change", () => {
    $("#dead-bulk").hidden = true; // it is about the letters that are still shown
    from = 0;
    whileLoading($("#dead"), loadDead());
  });
  $("#dead-newer").addEventListener("click", () => { from = Math.max(0, from - PAGE); loadLetters(); });
  $("#dead-older").addEventListener("click", () => { from += PAGE; loadLetters(); });
}
