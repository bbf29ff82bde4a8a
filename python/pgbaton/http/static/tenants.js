// The tenants of a queue, a page at a time, and the pause that a handler has put on the whole queue.
import { $, atLeast, el, keepRows, number, relative, setText } from "./dom.js";
import { may } from "./gateway.js";
import { limitText, tenantButtons } from "./tenant_acts.js";

const HELD_BY = { pause: "paused", max_running: "at its concurrency limit", rate: "at its rate limit" };
let starts = []; // the last name of each earlier page
let next = null;

export const tenantPage = () => (starts.length === 0 ? {} : { tenants_after: starts.at(-1) });

export function resetTenants() {
  starts = [];
}

export function showTenants(queue, found, settings) {
  const pausedUntil = settings.paused_until;
  $("#queue-snoozed").hidden = pausedUntil === null;
  if (pausedUntil !== null) setText($("#queue-snoozed"), `A handler has paused this queue. It resumes ${relative(pausedUntil)}.`);
  $("#queue-tenants").hidden = !settings.has_tenants;
  next = found.next;
  $("#queue-tenants .quiet").hidden = found.rows.length > 0;
  $("#queue-tenants .tools").hidden = next === null && starts.length === 0;
  $("#tenants-previous").disabled = starts.length === 0;
  $("#tenants-next").disabled = next === null;
  const rows = found.rows.map((tenant) => ({ ...tenant, queue }));
  $("#tenants-cut").hidden = !rows.some((tenant) => tenant.is_lower_bound || tenant.lower_bounds.length > 0);
  keepRows($("#queue-tenants table"), rows, ({ name }) => JSON.stringify([queue, name]), makeTenant, updateTenant);
}

// Jobs that name no tenant have no tag, so no search finds exactly those of the default tenant.
function jobsLink({ queue, name }, text, state = null) {
  if (name === "default" || !may("find_jobs")) return text;
  const search = new URLSearchParams({ queue, tag: `tenant:${name}`, ...(state && { state }) });
  return el("a", { class: "search", href: `?${search}#jobs` }, text);
}

function makeTenant(tenant) {
  const counts = Array.from({ length: 5 }, () => el("td", { class: "number" }));
  const name = el("th", { scope: "row" }, jobsLink(tenant, tenant.name));
  return el("tr", {}, name, ...counts, el("td"), el("td"), el("td", { class: "actions" }));
}

const countOf = (tenant, field) => atLeast(tenant[field], tenant.lower_bounds.includes(field));

function setFailures(cell, tenant, field, state) {
  const count = tenant[field];
  const text = count === null ? "" : countOf(tenant, field); // null if counting failed
  if (cell.textContent !== text) cell.replaceChildren(count || tenant.lower_bounds.includes(field) ? jobsLink(tenant, text, state) : text);
  cell.classList.toggle("bad", count > 0);
}

function updateTenant(row, tenant) {
  row.tenant = tenant;
  const until = tenant.next_start_at === null ? "" : `, resumes ${relative(tenant.next_start_at)}`;
  const status = [
    tenant.held_by && HELD_BY[tenant.held_by] + until, tenant.snoozed && `${countOf(tenant, "snoozed")} snoozed`,
    tenant.retrying && "jobs are retrying", tenant.failed && "jobs have failed",
  ];
  setText(row.cells[1], atLeast(tenant.backlog, tenant.is_lower_bound));
  setText(row.cells[2], atLeast(tenant.ready, tenant.is_lower_bound));
  setText(row.cells[3], number(tenant.running));
  setFailures(row.cells[4], tenant, "retrying", "retry,unknown_retry");
  setFailures(row.cells[5], tenant, "failed", "failed");
  setText(row.cells[6], limitText(tenant) + (tenant.has_own_limits ? " (own)" : ""));
  setText(row.cells[7], status.filter(Boolean).join(" · "));
  const actions = row.cells[8];
  const offered = `${tenant.paused_until === null} ${may("set_tenant_limits", tenant.queue)}`;
  if (actions.dataset.offered === offered) return;
  actions.dataset.offered = offered;
  actions.replaceChildren(...tenantButtons(tenant.queue, () => row.tenant));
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
