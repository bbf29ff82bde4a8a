// The tenants of a queue, a page at a time, and the pause that a handler has put on the whole queue.
import { $, duration, el, keepRows, number, relative, setText } from "./dom.js";

const HELD_BY = { pause: "paused", max_running: "at its concurrency limit", rate: "at its rate limit" };
let starts = []; // the last name of each earlier page
let next = null;

export const tenantPage = () => (starts.length === 0 ? {} : { tenants_after: starts.at(-1) });

export function resetTenants() {
  starts = [];
}

export function showTenants(queue, found) {
  const pausedUntil = found?.mode.paused_until ?? null;
  $("#queue-snoozed").hidden = pausedUntil === null;
  if (pausedUntil !== null) setText($("#queue-snoozed"), `A handler has paused this queue. It resumes ${relative(pausedUntil)}.`);
  $("#queue-tenants").hidden = !found?.mode.has_tenants;
  if (found === null) return;
  next = found.next;
  $("#queue-tenants .quiet").hidden = found.rows.length > 0;
  $("#queue-tenants .tools").hidden = next === null && starts.length === 0;
  $("#tenants-previous").disabled = starts.length === 0;
  $("#tenants-next").disabled = next === null;
  keepRows($("#queue-tenants table"), found.rows, ({ name }) => JSON.stringify([queue, name]), makeTenant, updateTenant);
}

function makeTenant({ name }) {
  const count = () => el("td", { class: "number" });
  return el("tr", {}, el("th", { scope: "row" }, name), count(), count(), count(), el("td"), el("td"));
}

function updateTenant(row, tenant) {
  const more = tenant.is_lower_bound ? "+" : "";
  const limits = [
    tenant.max_running && `${number(tenant.max_running)} at once`,
    tenant.rate_count && `${number(tenant.rate_count)} in ${duration(tenant.rate_interval)}`,
  ];
  const until = tenant.next_start_at === null ? "" : `, resumes ${relative(tenant.next_start_at)}`;
  setText(row.cells[1], number(tenant.backlog) + more);
  setText(row.cells[2], number(tenant.ready) + more);
  setText(row.cells[3], number(tenant.running));
  setText(row.cells[4], limits.filter(Boolean).join(" · ") + (tenant.has_own_limits ? " (own)" : ""));
  setText(row.cells[5], tenant.held_by === null ? "" : HELD_BY[tenant.held_by] + until);
}

export function startTenants(load) {
  $("#tenants-previous").addEventListener("click", () => {
    starts.pop();
    next = null;
    load();
  });
  $("#tenants-next").addEventListener("click", () => {
    if (next !== null) starts.push(next);
    next = null; // until that page has come
    load();
  });
}
