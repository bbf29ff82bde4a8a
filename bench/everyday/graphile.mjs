// Runs graphile-worker in the database of PGHOST, PGPORT, PGUSER and PGDATABASE.
// It writes the files of journal.py.
// usage: node graphile.mjs NODE_MODULES REQUEST
import { appendFileSync, openSync, writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const [modules, text] = process.argv.slice(2);
const { tasks, concurrency, startsFile, readyFile } = JSON.parse(text);
const entry = pathToFileURL(`${modules}/graphile-worker/dist/index.js`);
const { Logger, run } = await import(entry.href);
// Its default logger prints a line for each job.
const logger = new Logger(() => (level, message) => {
  if (level === "error") console.error(message);
});
const starts = openSync(startsFile, "a");

async function handle({ i, ms }) {
  const now = Number(process.hrtime.bigint()) / 1e9; // the clock of time.monotonic
  writeSync(starts, `${i} ${now}\n`);
  await sleep(ms);
}

const taskList = Object.fromEntries(tasks.map((task) => [task, handle]));
await run({ logger, concurrency, taskList });
appendFileSync(readyFile, ".");
