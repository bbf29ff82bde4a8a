// The limits of a queue: in words, and a form that changes them.
import { button, number, perInterval, relative } from "./dom.js";
import { askJson } from "./gateway.js";
import { confirmed, refusal } from "./asking.js";
import { reporter } from "./notices.js";

// For example: 4 of 4 running · 60 per minute, the next in 12 s · 2 at once for each key
export function limitWords(limit) {
  if (limit === undefined) return [];
  const next = limit.next_start_at === null ? "" : `, the next ${relative(limit.next_start_at)}`;
  return [
    limit.max_running === null ? null : `${number(limit.running)} of ${number(limit.max_running)} running`,
    limit.rate_count === null ? null : `${perInterval(limit.rate_count, limit.rate_interval)}${next}`,
    limit.key_limit === null ? null : `${number(limit.key_limit)} at once for each key`,
    limit.key_rate_count === null ? null : `${perInterval(limit.key_rate_count, limit.key_rate_interval)} for each key`,
  ];
}

const count = (name, column, label, policies, most) => ({
  name, column, label, policies, type: "number", min: 1, max: most, step: 1,
});
const seconds = (name, column, label, policies) => ({
  name, column, label, policies, type: "number", min: 0.001, max: 31 * 86400, step: "any",
});
// As PATCH /queue/limits calls them, the column of list_queues, and the policies that know them (undefined: all).
const FIELDS = [
  count("maxRunning", "max_running", "Max running jobs", undefined, 1000),
  count("rateCount", "rate_count", "Max starts per interval", undefined, 1_000_000),
  seconds("rateInterval", "rate_interval", "Interval in seconds"),
  count("rateBurst", "rate_burst", "Burst size (empty: all starts)", undefined, 1_000_000),
  count("keyLimit", "key_limit", "Max running per key", ["singleton"], 1000),
  count("keyRateCount", "key_rate_count", "Max starts per key and interval", ["fifo", "singleton"], 100),
  seconds("keyRateInterval", "key_rate_interval", "Per-key interval (seconds)", ["fifo", "singleton"]),
  count("keyRateBurst", "key_rate_burst", "Per-key burst (empty: all starts)", ["fifo", "singleton"], 100),
];
const EXPLAINED = "Over all workers; empty is no limit. Running jobs can finish. Saving waits for claims in progress.";

// `limitOf` returns the limits as they are when it is pressed; undefined: none.
export function limitsButton({ queue, policy }, limitOf) {
  return button("Limits", async () => {
    const report = reporter();
    const shown = filledIn(limitOf());
    let given = shown;
    let text = EXPLAINED;
    const isAsked = ({ policies }) => policies === undefined || policies.includes(policy);
    // What is refused is asked for again, with the reason.
    for (;;) {
      given = await confirmed(`Limits of queue ${queue}`, "Set limits", text, FIELDS.filter(isAsked).map(
        ({ name, label, type, min, max, step }) => ({ name, label, type, min, max, step, value: given[name] }),
      ));
      if (given === null) return;
      const edits = Object.entries(given).filter(([name, value]) => value !== shown[name]);
      if (edits.length === 0) return report(`No limit of queue ${queue} was edited; nothing was changed.`);
      try {
        return report(words(queue, await setLimits(queue, edits)));
      } catch (error) {
        text = refusal(`Not set: ${error.message}`);
      }
    }
  }, `Limits of queue ${queue}`);
}

function filledIn(limit) {
  return Object.fromEntries(FIELDS.map(({ name, column }) => [name, String(limit?.[column] ?? "")]));
}

const address = (queue) => `./${encodeURIComponent(queue)}/api/queue/limits`;
const setLimits = (queue, edits) => askJson(address(queue), {
  method: "PATCH",
  headers: { "Content-Type": "application/json" },
  body: JSON.stringify(Object.fromEntries(edits.map(([name, text]) => [name, sent(name, text)]))),
});

// Intervals go in milliseconds.
function sent(name, text) {
  if (text === "") return null;
  return name.endsWith("Interval") ? Math.round(1000 * Number(text)) : Number(text);
}

function words(queue, set) {
  const isNone = FIELDS.every(({ name }) => set[name] === null);
  return isNone ? `Queue ${queue} has no limits.` : `The limits of queue ${queue} are set.`;
}
