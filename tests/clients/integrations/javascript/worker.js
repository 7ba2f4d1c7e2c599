/**
 * A worker for ../faults.py: worker.js mutex|service|service-leader
 * The last two run the example of a graceful shutdown, with its work replaced by a step that prints the driver's lines.
 */
'use strict'

const { writeSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')
const { connect } = require('tidelock')
const example = require('../../../../clients/javascript/graceful-shutdown')

async function step (grant) {
  writeSync(1, `enter ${process.env.WORKER} ${grant.token}\n`)
  await sleep(50)
  writeSync(1, `exit ${process.env.WORKER} ${grant.token}\n`)
}

/** Faults are expected to make the action fail. The pause does not keep the process alive. */
async function repeat (action) {
  while (true) {
    await action().catch(error => { if (error.name !== 'TidelockError' && error.message !== 'fetch failed') throw error })
    await sleep(20, null, { ref: false })
  }
}

async function runMutex () {
  const client = await connect({ reopenSession: true, session: 4000 })
  const mutex = client.mutex('/locks/report', { delay: 1000 })
  repeat(() => mutex.runExclusive(step))
  repeat(async () => {
    const lock = await mutex.acquire({ wait: 1000 })
    await step(lock).finally(() => lock.release())
  })
}

function runService () {
  example.work.buildReport = step
  console.log = (_listening, address) => repeat(async () => (await fetch(`http://${address}/`)).text())
  example.main()
}

function runLeader () {
  example.work.plan = step
  example.main()
}

({ mutex: runMutex, service: runService, 'service-leader': runLeader })[process.argv[2]]()
