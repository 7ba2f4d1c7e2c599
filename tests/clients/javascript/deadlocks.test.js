/** A call fails with `deadlock` only if its block awaits it and nothing else. */
'use strict'

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { DeadlockError } = require('tidelock')
const { setUp } = require('./support')

const PAST_DETECTION_MS = 2000
const nothing = () => {}

test('a block that awaits its own lock fails', async t => {
  const { client } = await setUp(t)
  const helper = async path => { await client.lock(path) }
  const blocks = [
    path => client.withLock(path, nothing),
    async path => client.withLock(path, nothing),
    async path => { await client.lock(path) },
    async path => {
      await client.withLock(`${path}-earlier`, () => client.create(`${path}-data`))
      await sleep(1)
      await client.withLock(`${path}-between`, () => helper(path))
    }
  ]
  await Promise.all(blocks.map((block, i) =>
    assert.rejects(client.withLock(`/own-${i}`, () => block(`/own-${i}`)), DeadlockError)))
})

test('a block that can end without the lock is not failed', async t => {
  const { client } = await setUp(t)
  const [outcomes, timer] = [[], sleep(PAST_DETECTION_MS)]
  const helper = async path => { await client.withLock(path, nothing) }
  const tracked = promise => outcomes[outcomes.push(promise) - 1]
  const blocks = [
    async path => {
      tracked(helper(path))
      await timer
    },
    async path => { await Promise.race([tracked(helper(path)), timer]) },
    path => Promise.race([tracked(client.withLock(path, nothing)), sleep(PAST_DETECTION_MS)]),
    path => Promise.any([tracked(helper(path)), timer]),
    path => new Promise(resolve => {
      tracked(helper(path)).then(resolve)
      timer.then(resolve)
    })
  ]
  await Promise.all(blocks.map((block, i) => client.withLock(`/ends-${i}`, () => block(`/ends-${i}`))))
  await Promise.all(outcomes)
})

test('an acquisition in a block keeps its place among the calls', async t => {
  const { client } = await setUp(t)
  await client.withLock('/outer', async () => {
    const [lock, holder] = await Promise.all([client.lock('/inner'), client.call('lock.holder', { path: '/inner' })])
    assert.equal(holder.token, lock.token)
  })
})
