// The job list's tabs: one for each group of states, with its count in the chosen queue.
import { $, el, liveCount, number, setText } from "./dom.js";
import { groupTitle } from "./states.js";

// A tab's states, the part of the picture that counts them, and the fields to add up.
const TABS = [
  [""],
  ["pending", "queues", ["pending", "scheduled"]],
  ["waiting", "queues", ["waiting"]],
  ["active,cancelling", "queues", ["processing"]],
  ["retry,unknown_retry", "queues", ["retrying", "recovered"]],
  ["failed", "queues", ["dlq"]],
  ["completed", "totals", ["completed"]],
  ["stopped,unscheduled,unknown_stopped", "totals", ["stopped", "unscheduled", "unknown_stopped"]],
  ["expired", "totals", ["expired"]],
];
let picture = null;
let filter = new URLSearchParams();

const total = (rows, fields) => number(rows.flatMap((row) => fields.map((field) => row[field])).reduce((one, other) => one + other, 0));

export function startTabs(choose) {
  $("#tabs").append(...TABS.map(([states, part]) => el(
    "button", { type: "button", onclick: () => choose(states), title: part === "totals" && "The count includes jobs that retention has removed" },
    states === "" ? "All" : groupTitle(states.split(",")[0]), " ", el("span", { class: "count" }),
  )));
}

export function countTabs(latest) {
  picture = latest;
  showTabs(filter);
}

// Counts are known by queue and state only, so any other condition hides them.
export function showTabs(shown) {
  filter = shown;
  const isCounted = [...filter.keys()].every((name) => name === "queue" || name === "state");
  TABS.forEach(([states, part, fields], n) => {
    const tab = $("#tabs").children[n];
    tab.setAttribute("aria-pressed", String(states === (filter.get("state") ?? "")));
    const rows = isCounted && picture?.[part]?.rows?.filter((row) => row.queue === (filter.get("queue") ?? row.queue));
    tab.hidden = states === "expired" && states !== filter.get("state") && !picture?.totals?.rows?.some((row) => row.expired > 0);
    setText($(".count", tab), rows ? (part === "queues" ? liveCount : total)(rows, fields) : "");
  });
}
