// What may be done to a tenant: pause, resume and limit.
import { asItWas, atOnce, doing } from "./acts.js";
import { confirmed, refusal } from "./asking.js";
import { button, duration, number, perInterval } from "./dom.js";
import { may, post } from "./gateway.js";

const MINUTES = { name: "minutes", label: "Minutes", type: "number", min: 1, max: 31 * 1440, step: 1, value: 60, required: "" };
const LIMITS = [
  { name: "max_running", label: "Max running jobs", type: "number", min: 1, max: 1000, step: 1 },
  { name: "rate_count", label: "Max starts per interval", type: "number", min: 1, max: 1_000_000, step: 1 },
  { name: "rate_interval", label: "Interval in seconds", type: "number", min: 0.001, max: 31 * 86400, step: "any" },
];
const EXPLAINED = "These are the limits in force. Empty a field to return to the queue's default for tenants.";

const act = (queue, tenant, action, more) => post(`ui/queues/${encodeURIComponent(queue)}/tenants/${action}`, { tenant, ...more });

export const limitText = (limits) => [
  limits.max_running && `${number(limits.max_running)} at once`,
  limits.rate_count && perInterval(limits.rate_count, limits.rate_interval),
].filter(Boolean).join(" · ");

// `latest` returns the tenant as it was last seen.
export function tenantButtons(queue, latest) {
  const { name, paused_until: pausedUntil } = latest();
  const [call, word, change] = pausedUntil === null
    ? ["pause_tenant", "Pause", () => pause(queue, name)]
    : ["resume_tenant", "Resume", atOnce(() => resume(queue, latest()))];
  return [
    may(call, queue) && button(word, change, `${word} tenant ${name}`),
    may("set_tenant_limits", queue) && button("Limits", () => limit(queue, latest()), `Limits of tenant ${name}`),
  ].filter(Boolean);
}

export const resumeButton = (queue, name) => button("Resume", atOnce(() => resume(queue, { name })), `Resume tenant ${name} of ${queue}`);

async function pause(queue, name) {
  const text = "None of its jobs starts for this long. Running jobs can finish, and new jobs are still accepted.";
  const given = await confirmed(`Pause tenant ${name}?`, "Pause", text, [MINUTES]);
  if (given === null) return;
  const seconds = 60 * Number(given.minutes);
  await doing(async () => {
    const { unchanged } = await act(queue, name, "pause", { seconds });
    if (unchanged) return `Tenant ${name} already has a longer pause; nothing was changed.`;
    return `Tenant ${name} is paused for ${duration(seconds)}.`;
  });
}

async function resume(queue, { name, retrying }) {
  const { unchanged } = await act(queue, name, "resume");
  if (unchanged) return asItWas(`Tenant ${name}`, true);
  const rest = retrying ? " Its retrying jobs keep their delay: to run them now, open them and use Reschedule all." : "";
  return `Tenant ${name} is resumed.${rest}`;
}

// Sends only the fields that were edited, so the others still follow the default.
async function limit(queue, tenant) {
  const shown = Object.fromEntries(LIMITS.map(({ name }) => [name, String(tenant[name] ?? "")]));
  let given = shown;
  let text = EXPLAINED;
  // What is refused is asked for again, with the reason.
  for (;;) {
    given = await confirmed(`Limits of tenant ${tenant.name}`, "Set limits", text, LIMITS.map((field) => ({ ...field, value: given[field.name] })));
    if (given === null) return;
    const edits = Object.entries(given).filter(([name, value]) => value !== shown[name]);
    const limits = Object.fromEntries(edits.map(([name, value]) => [name, value === "" ? null : Number(value)]));
    try {
      const isSame = edits.length === 0 || (await act(queue, tenant.name, "limits", limits)).unchanged;
      return doing(() => (isSame ? `Tenant ${tenant.name} has these limits already; nothing was changed.` : `The limits of tenant ${tenant.name} are set.`));
    } catch (error) {
      text = refusal(`Not set: ${error.message}`);
    }
  }
}
