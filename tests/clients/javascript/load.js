/** The JavaScript load program of ../bench.py, which describes its input and output. */
'use strict'

const { createInterface } = require('node:readline')
const { connect } = require('tidelock')

const DEPTH = 64
const KEYS = Array.from({ length: 1024 }, (_, i) => `/bench/k-${i}`) // `tidelock bench` creates them
const VALUE = Buffer.alloc(100, 'x')

async function measure (operation, seconds, depth = DEPTH) {
  let count = 0
  const start = performance.now()
  let isRunning = true
  setTimeout(() => { isRunning = false }, seconds * 1000)
  await Promise.all(Array.from({ length: depth }, async () => {
    while (isRunning) await operation(KEYS[count++ % KEYS.length])
  }))
  console.log(`${count} ${(performance.now() - start) / 1000}`)
}

async function lockWithNewClient () {
  const client = await connect()
  await client.withLock('/bench/connect', () => {})
  await client.close()
}

async function main () {
  const client = await connect()
  const set = seconds => measure(key => client.set(key, VALUE), seconds)
  const apis = {
    get: seconds => measure(key => client.get(key), seconds),
    set,
    connect: seconds => measure(lockWithNewClient, seconds, 1),
    async set_explicit (seconds) {
      const guard = await client.lock('/bench/guard')
      await measure(key => client.set(key, VALUE, { guard }), seconds)
      await guard.release()
    },
    set_implicit: seconds => client.withLock('/bench/guard', () => set(seconds))
  }
  for await (const line of createInterface({ input: process.stdin })) {
    const [api, seconds] = line.split(' ')
    await apis[api](Number(seconds))
  }
  await client.close()
}

main()
