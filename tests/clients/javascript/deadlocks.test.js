/** A call fails with `deadlock` if it waits in a cycle of blocks that has no known time limit. */
'use strict'

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { DeadlockError, UNGUARDED } = require('tidelock')
const { setUp } = require('./support')

const PAST_DETECTION_MS = 2000
const nothing = () => {}

test('a block that awaits its own lock fails', async t => {
  const { client } = await setUp(t)
  const helper = async path => { await client.lock(path) }
  const blocks = [
    path => client.withLock(path, nothing),
    async path => client.withLock(path, nothing),
    path => Promise.race([client.lock(path, { signal: new AbortController().signal }), new Promise(nothing)]),
    async path => {
      await client.withLock(`${path}-earlier`, () => client.create(`${path}-data`))
      await sleep(1)
      await client.withLock(`${path}-between`, () => helper(path))
    }
  ]
  await Promise.all(blocks.map((block, i) =>
    assert.rejects(client.withLock(`/own-${i}`, () => block(`/own-${i}`)), DeadlockError)))
})

test('the opt-out and a time limit exempt a wait', async t => {
  const { client } = await setUp(t)
  const waits = []
  await Promise.all([{ guard: UNGUARDED }, { wait: 60000 }].map((options, i) => client.withLock(`/ends-${i}`, () => {
    waits.push(client.withLock(`/ends-${i}`, nothing, options))
    return sleep(PAST_DETECTION_MS)
  })))
  await Promise.all(waits)
})

test('an acquisition in a block keeps its place among the calls', async t => {
  const { client } = await setUp(t)
  await client.withLock('/outer', async () => {
    const [lock, holder] = await Promise.all([client.lock('/inner'), client.call('lock.holder', { path: '/inner' })])
    assert.equal(holder.token, lock.token)
  })
})
