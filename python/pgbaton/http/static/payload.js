// Corrects the payload of a dead letter, and lists such corrections. JSON stays text: a browser would round its numbers.
import { doing } from "./acts.js";
import { confirmed, REASON, refusal } from "./asking.js";
import { button, el, scrolling, timeOf } from "./dom.js";
import { askJson, may, postText } from "./gateway.js";
import { reporter, say } from "./notices.js";

const PAYLOAD = { name: "payload", label: "New payload, JSON", rows: 12, required: true, spellcheck: "false", autocapitalize: "off" };

// `job` has its queue and id. Null for a role that may not do this.
export function editButton(job, word = "Edit payload") {
  if (!may("retry_with_payload", job.queue)) return null;
  return button(word, () => edit(job).catch((error) => say(error.message, true)), `Edit payload of job ${job.id}`);
}

async function edit(job) {
  const report = reporter();
  const whole = (await askJson(`ui/jobs/${job.id}`)).job;
  let given = { payload: whole.payload, keep_progress: "false", reason: "" };
  let text = `Job ${job.id} of queue ${job.queue} runs again with this payload. It keeps its position within its key, its parents`
    + " and its children. The old payload stays visible on the job's page.";
  // After a refusal the dialog opens again, so that the edit is not lost.
  for (;;) {
    const fields = [PAYLOAD, ...progressField(whole), REASON].map((field) => ({ ...field, value: given[field.name] }));
    given = await confirmed("Retry with a new payload?", "Save and retry", text, fields);
    if (given === null) return;
    try {
      await send(job, given);
      return doing(() => `Job ${job.id} will run again, with the new payload.`, report);
    } catch (error) {
      text = refusal(`${error.isLost ? "Not confirmed" : "Not saved"}: ${error.message}`);
    }
  }
}

function progressField({ progress, current_stage: stage, events_count: events }) {
  const place = [progress !== null && `${progress}%`, events !== null && `${events} events`, stage !== null && `stage "${stage.slice(0, 100)}"`].filter(Boolean);
  const choices = { false: "Start over", true: "Resume there, which may skip work" };
  return place.length === 0 ? [] : [{ name: "keep_progress", label: `With the old payload, it reached ${place.join(", ")}`, choices }];
}

function send(job, { payload, reason, keep_progress: keepProgress }) {
  try {
    JSON.parse(payload);
  } catch (error) {
    throw new Error(`the payload is not JSON. ${error.message}`);
  }
  // Indentation would count towards the size limit. A JSON string cannot contain a line break.
  const body = `{"keep_progress":${keepProgress === "true"},"reason":${JSON.stringify(reason)},"payload":${payload.replace(/\n\s*/g, "")}}`;
  return postText(`ui/queues/${encodeURIComponent(job.queue)}/jobs/${job.id}/retry_with_payload`, body);
}

export const changeList = (changes) => el("ol", { class: "history", id: "payload-changes" }, ...changes.map((change) => el(
  "li", {}, timeOf(change.changed_at), `changed by ${change.changed_by}`,
  change.reason ? `: ${change.reason}` : "",
  change.old_payload === null ? el("span", { class: "sub" }, "The old payload is too large to show.")
    : el("details", {}, el("summary", {}, "Old payload"), scrolling(change.old_payload, "Old payload")),
)));
