'use strict'

const assert = require('node:assert/strict')
const { AsyncLocalStorage } = require('node:async_hooks')
const { test } = require('node:test')
const { setUp, until } = require('./support')

test('a hook gets each event in the context of its caller, and its errors harm nothing', async t => {
  const [caller, events] = [new AsyncLocalStorage(), []]
  const telemetry = ({ type, method, kind, path, error, outcome, cause }) => {
    events.push([caller.getStore(), type, method ?? kind, path, error ?? outcome ?? cause].join(' ').trim())
    if (events.length % 2) throw new Error('a broken hook')
    return Promise.reject(new Error('a broken async hook'))
  }
  const { server, client } = await setUp(t, { prefix: '/p', telemetry, session: 60000 })
  await caller.run('job', async () => {
    await assert.rejects(client.get('/x'))
    await client.withLock('/l', async () => {
      await client.lock('/l', { try: true })
      await assert.rejects(client.lock('/l', { signal: AbortSignal.abort() }))
    })
    await (await client.readLock('/rw')).upgrade()
  })
  await server.expireSession(client)
  await until(() => events.some(event => event.includes('loss')))
  assert.deepEqual(events.filter(event => !event.includes('request')), [
    'wait lock /l acquired', 'wait lock /l taken', 'wait lock /l cancelled', 'hold lock /l', 'wait read_lock /rw acquired',
    'wait write_lock /rw acquired', 'hold read_lock /rw', 'hold write_lock /rw', 'loss write_lock /rw session_expired'
  ].map(event => `job ${event}`))
  assert.deepEqual(events.slice(0, 2), ['job request get /x no_node', 'job request lock.acquire /l'])
})
