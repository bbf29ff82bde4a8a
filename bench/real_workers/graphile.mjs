// Installs or runs graphile-worker in the database of PGHOST, PGPORT, PGUSER and PGDATABASE.
// It times the handler calls as meter.py does, and prints them as JSON.
// usage: node graphile.mjs NODE_MODULES REQUEST
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const [modules, text] = process.argv.slice(2);
const request = JSON.parse(text);
const entry = pathToFileURL(`${modules}/graphile-worker/dist/index.js`);
const { Logger, run, runMigrations } = await import(entry.href);
const PLANNED = "planned failure";
// Its default logger prints a line for each job.
const logger = new Logger(() => (level, message) => {
  if (level === "error" && !message.includes(PLANNED)) console.error(message);
});

async function work({ options, jobs, seconds, handlerMs, tasks, failEvery }) {
  const numbers = [];
  const startedAt = [];
  let began, beganCpu, finish;
  let isOver = false;
  const timing = new Promise((resolve) => (finish = resolve));

  async function handle({ i }, { job }) {
    if (job.attempts > 1) return;
    if (isOver) await new Promise(() => {});
    const now = Number(process.hrtime.bigint()) / 1e9; // the clock of time.monotonic
    startedAt.push(now);
    const earlier = numbers.push(i) - 1;
    if (!earlier) [began, beganCpu] = [now, process.cpuUsage()];
    if (now - began >= seconds || earlier + 1 === jobs) {
      isOver = true;
      const { user, system } = process.cpuUsage(beganCpu);
      finish({ timed: earlier, seconds: now - began, cpu_seconds: (user + system) / 1e6 });
    }
    if (handlerMs) await sleep(handlerMs);
    if (failEvery && (i + 1) % failEvery === 0) throw new Error(PLANNED);
  }

  const taskList = Object.fromEntries(tasks.map((task) => [task, handle]));
  await run({ logger, taskList, preset: { worker: options } });
  const timed = await timing;
  // runner.stop() reports errors while the local queue holds jobs, so wait for the completions.
  const client = new (createRequire(`${modules}/`)("pg").Client)();
  await client.connect();
  const left = "select count(*)::integer from graphile_worker._private_jobs where last_error is null";
  while ((await client.query(left)).rows[0].count > jobs - numbers.length) await sleep(20);
  return { numbers, started_at: startedAt, ...timed };
}

if (request.install) await runMigrations({ logger });
else process.stdout.write(JSON.stringify(await work(request)), () => process.exit(0));
