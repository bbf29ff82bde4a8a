// A job between its parents and its dependents. The lists are the content; the edges are drawn between them.
import { el, jobLink, number, stateBadge, svg } from "./dom.js";

const MAX_LISTED = 100; // the gateway sends no more of either kind (MOST_DEPENDENCIES)
const MAX_DRAWN = 6;

const named = (type) => (type ? `${type} ` : null);

export function dependencyGraph(job, dependencies) {
  if (dependencies.length === 0) return [];
  const parents = side("Depends on", dependencies.filter((edge) => edge.job_id === job.id), "waits_for");
  const children = side("Dependents", dependencies.filter((edge) => edge.job_id !== job.id), "job_id");
  const self = el("div", { class: "node self" }, el("b", {}, `Job ${job.id}`), " ", named(job.job_type), stateBadge(job));
  return [
    el("h3", {}, "Dependencies"),
    el("div", { class: "graph" }, parents.list, edges(parents.drawn, true), self, edges(children.drawn, false), children.list),
    parents.rest, children.rest,
  ];
}

function side(title, all, idField) {
  const node = (edge) => el(
    "li", { class: "node" }, jobLink(edge[idField]), " ", named(edge.job_type),
    edge.state === null ? "deleted or not visible" : stateBadge(edge), " ", el("span", { class: "quiet" }, edge.queue ?? ""),
  );
  const list = (some, label) => el("ul", { class: "others", "aria-label": label }, ...some.map(node));
  // What is still waited for comes first.
  const sorted = all.toSorted((one, other) => one.is_settled - other.is_settled);
  const [drawn, rest] = [sorted.slice(0, MAX_DRAWN), sorted.slice(MAX_DRAWN)];
  const more = all.length >= MAX_LISTED ? `; these are the first ${number(MAX_LISTED)}, and there may be more` : "";
  return {
    drawn,
    list: drawn.length === 0 ? null : list(drawn, title),
    rest: rest.length === 0 ? null
      : el("details", {}, el("summary", {}, `${title}: ${number(rest.length)} more${more}`), list(rest, `${title}, continued`)),
  };
}

// Nodes have equal heights, so the nth of them is centred at n + 0.5. Dashed edges are still waited for.
function edges(drawn, isIncoming) {
  if (drawn.length === 0) return null;
  const lines = svg("svg", { viewBox: `0 0 10 ${drawn.length}`, preserveAspectRatio: "none" });
  drawn.forEach((edge, n) => {
    const [from, to] = isIncoming ? [n + 0.5, drawn.length / 2] : [drawn.length / 2, n + 0.5];
    lines.append(svg("path", { d: `M0,${from} C5,${from} 5,${to} 10,${to}`, class: edge.is_settled ? "" : "open" }));
  });
  return el("div", { class: "edges", "aria-hidden": "true" }, lines);
}
