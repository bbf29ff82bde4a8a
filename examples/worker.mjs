// A worker in JavaScript, for one queue:
//
//     npm install pg
//     node worker.mjs postgresql://localhost/shop mail
//
// It runs up to CAPACITY jobs at once, is woken when there is work, and extends the leases of what
// it runs. SIGTERM or Ctrl-C: it ends what it runs and takes no more. When the database goes away
// it ends with an error: let what started it start it again. Its jobs run again by themselves.
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'

const CAPACITY = 10
const LEASE = 30 // seconds for which a job is held, if nobody extends that

const [dsn, queue] = process.argv.slice(2)
const workerId = `${hostname()}/${process.pid}`
const pool = new pg.Pool({ connectionString: dsn, max: CAPACITY })
const listener = new pg.Client({ connectionString: dsn, keepAlive: true })
const running = new Map() // jobs, each with the way to stop it
let isStopping = false
let alarm = new AbortController()

// 1. Your part -----------------------------------------------------------------------------------
// May run twice for a job. What it returns is the result; what it throws, the error of the attempt.
async function handle(job, signal) {
  if (job.payload.sleep) await sleep(job.payload.sleep * 1000, undefined, { signal })
  if (!job.payload.to) throw new Error('nobody to send it to')
  console.log(`job ${job.id}, attempt ${job.attempt}: to ${job.payload.to}`)
  return { sent: job.payload.to }
}

// 2. One job -------------------------------------------------------------------------------------
async function call(statement, ...values) {
  const { rows } = await pool.query(statement, values)
  return rows
}

async function report(job, fields) {
  const outcomes = JSON.stringify([{ job_id: job.id, lease_token: job.lease_token, ...fields }])
  const [{ verdict }] = await call('select verdict from pgbaton.report_and_claim($1)', outcomes)
  if (verdict !== 'ok') console.error(`the outcome of job ${job.id} is dropped: ${verdict}`)
}

async function run(job) {
  const stop = new AbortController()
  running.set(job, stop)
  try {
    await report(job, { result: await handle(job, stop.signal) })
  } catch (error) {
    const text = Buffer.from(String(error)).toString().replaceAll('\0', '') // valid in PostgreSQL
    await report(job, { outcome: 'failed', error_message: text || 'no message' })
  }
  running.delete(job)
  wake()
}

async function extendLeases() {
  for (const [job, stop] of running) {
    const [{ verdict }] = await call(
      'select verdict from pgbaton.extend_leases(array[$1::bigint], $2, make_interval(secs => $3))',
      job.id, job.lease_token, LEASE,
    )
    if (verdict !== 'ok') stop.abort() // cancelled, or lost
  }
}

// 3. All jobs ------------------------------------------------------------------------------------
function wake() {
  alarm.abort()
}

async function waitForWork(seconds) {
  await sleep(seconds * 1000, undefined, { signal: alarm.signal }).catch(() => {})
}

// Without heartbeats, monitoring counts no worker, and cannot tell when this one has died.
async function heartbeat() {
  await call(
    'select pgbaton.worker_heartbeat($1, $2, subscriptions => $3)',
    workerId, CAPACITY, JSON.stringify([{ queue }]),
  )
}

async function registerIdle() {
  const [found] = await call(
    'select channel, extract(epoch from wait)::float8 as seconds from pgbaton.wait_for_jobs($1, $2)',
    workerId, [queue],
  )
  return found
}

// Starts up to that many jobs, and returns whether more may be claimable now.
async function claim(free) {
  const rows = await call(
    `select kind, id, lease_token, attempt, payload, wait = '0' as more
    from pgbaton.report_and_claim('[]', $1, $2, batch_size => $3, lease => $4)`,
    workerId, JSON.stringify([{ queue }]), free, `${LEASE} seconds`,
  )
  rows.filter((row) => row.kind === 'claimed').forEach(run)
  return rows.some((row) => row.more)
}

async function work() {
  const { channel } = await registerIdle()
  await listener.connect()
  listener.on('notification', wake)
  await listener.query(`listen ${pg.escapeIdentifier(channel)}`)
  while (!isStopping || running.size > 0) {
    alarm = new AbortController()
    const free = isStopping ? 0 : CAPACITY - running.size
    if (free === 0) await waitForWork(LEASE)
    else if (!(await claim(free))) await waitForWork((await registerIdle()).seconds)
  }
}

for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    isStopping = true
    wake()
  })
}
const extending = setInterval(extendLeases, (LEASE * 1000) / 3)
let lastBeat = heartbeat()
const beating = setInterval(() => { lastBeat = lastBeat.then(heartbeat) }, (LEASE * 1000) / 3)
await lastBeat
await work()
clearInterval(extending)
clearInterval(beating)
await lastBeat // a later one would register the worker again
await call('select pgbaton.unregister_worker($1)', workerId)
await listener.end()
await pool.end()
