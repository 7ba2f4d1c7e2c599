'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { getCore } = require('../../../clients/javascript/lib/symbols')
const { setUp, until } = require('./support')

async function isLocal (mirror, path) {
  const before = mirror.stats.localReads
  await mirror.get(path)
  return mirror.stats.localReads > before
}

test('a listener that runs during a transaction finds all of it in a mirror', async t => {
  const { client } = await setUp(t)
  await client.write('multi', [[['create', '/a', 'old'], ['create', '/b', 'old']]])
  const mirror = client.mirror('/', { maxStaleness: 600000 })
  await until(() => isLocal(mirror, '/b'))
  // With a server that lacks `grant.watch`, such a subscription aborts the signal of a grant.
  let read
  await new Promise(resolve => client[getCore]().subscriptions.add({
    path: '/a', options: () => ({}), armed: resolve, event: () => { read = mirror.get('/b') }, end () {}
  }))
  await client.write('multi', [[['set', '/a', 'new'], ['set', '/b', 'new']]])
  assert.equal(String((await read).data), 'new')
})

test('a mirror keeps its copy after the session has expired', async t => {
  const { server, client } = await setUp(t)
  const expired = once(client, 'expired')
  await server.expireSession(client)
  await expired
  const mirror = client.mirror('/', { maxStaleness: 600000 })
  await until(() => isLocal(mirror, '/'))
  await sleep(1500) // an expired client without a mirror disconnects at its next heartbeat
  assert.ok(await isLocal(mirror, '/'))
})
