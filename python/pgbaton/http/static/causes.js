// Dead letters grouped by cause, each with actions for all of its jobs.
import { $, el, keepRows, many, number, setText, setTime, turns } from "./dom.js";
import { askJson, queryOf } from "./gateway.js";
import { bulkButtons } from "./acts.js";

const FIRST = 500; // dead letters that are grouped for the first rows
const ALL = 100_000;
const turn = turns();
let shownQueue = null;
let rows = [];

export async function loadCauses(queue) {
  const isLast = turn();
  if (queue !== shownQueue) show(queue, [], "");
  try {
    for (const limit of rows.length === 0 ? [FIRST, ALL] : [ALL]) {
      const found = await askJson(`ui/causes?${queryOf({ queue, limit })}`);
      if (!isLast()) return;
      const isPartial = found.jobs === limit;
      show(queue, found.rows, [
        isPartial ? `Counted among the latest ${number(limit)} dead letters.` : "",
        found.causes > found.rows.length ? `These are the most frequent of ${many(found.causes, "cause")}.` : "",
      ].join(" ").trim());
      if (!isPartial) return;
    }
  } catch (error) {
    if (isLast()) show(queue, [], error.message);
  }
}

function show(queue, found, remark) {
  [shownQueue, rows] = [queue, found];
  setText($("#causes-note"), remark);
  $("#causes").hidden = found.length === 0 && remark === "";
  showCauses();
}

export function showCauses() {
  keepRows($("#causes table"), rows, (row) => `${shownQueue}\n${row.cause}`, makeCause, updateCause);
}

function makeCause({ cause }) {
  const search = new URLSearchParams({ ...(shownQueue && { queue: shownQueue }), state: "failed", cause });
  const about = `dead letters${shownQueue && ` of ${shownQueue}`} with the cause “${cause}”`;
  return el(
    "tr", {},
    el("th", { scope: "row" }, el("a", { href: `?${search}#jobs`, class: "search error" }, cause), el("span", { class: "sub line" })),
    el("td", { class: "number" }), el("td", { class: "number" }), el("td", { class: "since" }), el("td", { class: "since" }),
    el("td", { class: "actions" }, ...bulkButtons(about, search, ["retry", "skip"])),
  );
}

function updateCause(row, cause) {
  const example = cause.last_error === cause.cause ? "" : ` · latest: ${cause.last_error ?? ""}`;
  setText($(".sub", row), cause.queues.join(", ") + example);
  setText(row.cells[1], number(cause.jobs));
  setText(row.cells[2], number(cause.blocked_keys));
  row.cells[2].classList.toggle("bad", cause.blocked_keys > 0);
  setTime(row.cells[3], cause.first_failed_at);
  setTime(row.cells[4], cause.last_failed_at);
}
