/**
 * Compares the pipelined throughput of this client with that of the C client (`tidelock bench`), in alternating
 * runs against one server. Usage: run bench [DEPTH [SECONDS [ROUNDS]]]
 */
'use strict'

const { execFile } = require('node:child_process')
const { promisify } = require('node:util')
const { startServer } = require('tidelock/testing')

const [DEPTH = 64, SECONDS = 1, ROUNDS = 5] = process.argv.slice(2).map(Number)
const WARMUP_SECONDS = 3
const KEYS = Array.from({ length: 1024 }, (_, i) => `/javascript/k-${i}`)
const VALUE = Buffer.alloc(100, 'x')

const median = values => values.sort((a, b) => a - b)[values.length >> 1]

async function measureJavaScript (operation, seconds) {
  let count = 0
  const start = performance.now()
  let isRunning = true
  setTimeout(() => { isRunning = false }, seconds * 1000)
  await Promise.all(Array.from({ length: DEPTH }, async () => {
    while (isRunning) await operation(KEYS[count++ % KEYS.length])
  }))
  return count / (performance.now() - start) * 1000
}

async function measureC (servers, op) {
  const flags = { servers, op, depth: DEPTH, seconds: SECONDS, warmup: 0, output: 'json' }
  const { stdout } = await promisify(execFile)('tidelock', ['bench', ...Object.entries(flags).flatMap(([k, v]) => [`--${k}`, v])])
  return JSON.parse(stdout).ops_per_s
}

async function main () {
  const server = await startServer()
  const client = await server.connect()
  await Promise.all(KEYS.map(key => client.create(key, VALUE, { parents: true })))
  for (const [op, operation] of Object.entries({ set: key => client.set(key, VALUE), get: key => client.get(key) })) {
    await measureJavaScript(operation, WARMUP_SECONDS) // lets the compiler optimize
    const [c, javascript] = [[], []]
    for (let round = 0; round < ROUNDS; round++) {
      c.push(await measureC(server.servers, op))
      javascript.push(await measureJavaScript(operation, SECONDS))
    }
    const percents = javascript.map((rate, i) => Math.round(100 * rate / c[i]))
    const [ours, theirs, percent] = [javascript, c, percents].map(values => Math.round(median(values)))
    console.log(`${op}, depth ${DEPTH}: JavaScript ${ours}/s, C ${theirs}/s, ${percent} % (medians; each pair: ${percents})`)
  }
  await server.stop()
}

main()
