'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const { test } = require('node:test')
const { SessionExpiredError } = require('tidelock')
const { startServer } = require('tidelock/testing')
const { aborted, execute, setUp, until } = require('./support')

const block = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

test('held is false as soon as a blocked event loop has passed the deadline', async t => {
  const { client } = await setUp(t, { session: 4000 })
  const lock = await client.lock('/held')
  const late = client.lock('/late')
  await new Promise(process.nextTick) // sends the request
  block(4100)
  assert.equal(lock.held, false)
  await assert.rejects(late, SessionExpiredError)
  assert.equal(lock.signal.reason.code, 'session_expired')
})

test('writes fail after an expiry until the application opens a session', async t => {
  const { server, client } = await setUp(t, { reopenSession: false })
  const lock = await client.lock('/lock')
  const waiter = assert.rejects(client.lock('/lock'), SessionExpiredError)
  await server.expireSession(client)
  await waiter
  await assert.rejects(client.create('/a'), { code: 'session_expired', maybeDone: false })
  await client.openSession()
  await assert.rejects(client.create('/a', '', { guard: lock }), { code: 'guard_failed' })
  await lock.release()
  await client.create('/a')
})

test('openSession acknowledges the ephemeral nodes of an expired session', async t => {
  const { server, client } = await setUp(t)
  await client.write('multi', [[['create', '/owner', '', { ephemeral: true }]]])
  await server.expireSession(client)
  await assert.rejects(client.create('/a'), { code: 'session_expired', message: /\/owner/ })
  await client.openSession()
  await client.create('/a')
})

test('a lazy client starts during an outage', async t => {
  const { server } = await setUp(t)
  server.pause()
  const client = await server.connect({ lazy: true })
  assert.equal(client.status().state, 'connecting')
  await assert.rejects(client.create('/early', '', { timeout: 20 }), { code: 'timeout' })
  const written = client.withLock('/lock', () => client.create('/lazy'))
  server.resume()
  await written
})

test('a write is encoded when it is called, and a timeout shows whether it was sent', async t => {
  const { server, client } = await setUp(t)
  server.pause()
  await assert.rejects(client.create('/sent', '', { timeout: 20 }), { code: 'timeout', maybeDone: true })
  const restarted = server.restart()
  await once(client, 'disconnected')
  const data = Buffer.from('before')
  const created = client.create('/copied', data)
  data.fill(0)
  await assert.rejects(client.create('/unsent', '', { timeout: 1 }), { code: 'timeout', maybeDone: false })
  await Promise.all([restarted, created])
  assert.deepEqual([String((await client.get('/copied')).data), await client.stat('/unsent')], ['before', null])
})

test('a waiting call that is cancelled during an outage leaves the queue', async t => {
  const { server, client } = await setUp(t)
  const waiting = async () => (await client.query('lock.state', { path: '/lock' })).waiting
  const lock = await client.lock('/lock')
  const controller = new AbortController()
  const waiter = assert.rejects(client.lock('/lock', { signal: controller.signal }), { name: 'AbortError' })
  await until(waiting)
  client.once('disconnected', () => controller.abort())
  await server.restart()
  await waiter
  await until(async () => !await waiting())
  await lock.release()
  assert.ok(await client.lock('/lock', { try: true }))
})

test('close applies earlier writes, ends the leader loop, and rejects later calls', async t => {
  const { server, client } = await setUp(t)
  const loop = client.whileLeading('/election', 'a', term => aborted(term.signal))
  await until(() => client.election('/election').leader())
  await Promise.all([client.create('/earlier'), client.close(), client.close(), loop])
  await assert.rejects(client.get('/'), { code: 'closed' })
  assert.ok(await (await server.connect()).stat('/earlier'))
})

test('a process exits silently after a close, an expiry or a failed connect', async t => {
  const { server } = await setUp(t)
  const program = `
    const { connect } = require('tidelock')
    const options = { servers: '${server.servers}', access: false, reopenSession: false }
    async function main () {
      const [closed, expired, reader] = await Promise.all([1e4, 1e4, false].map(session => connect({ ...options, session })))
      const { signal } = new AbortController()
      await Promise.all(Array.from({ length: 50 }, () => closed.get('/', { signal, timeout: 2 ** 40 })))
      await reader.read('session.end', [expired.id])
      await connect({ servers: '127.0.0.1:1', access: false, timeout: 50 }).catch(error => console.log(error.code))
      await closed.close()
      console.log('finished')
    }
    main()`
  assert.deepEqual({ ...await execute('node', ['-e', program]) }, { stdout: 'unreachable\nfinished\n', stderr: '' })
})

test('a missing server program is reported', async () => {
  await assert.rejects(startServer({ binary: '/nonexistent/tidelockd' }), /cannot run .* TIDELOCKD/)
  await assert.rejects(startServer({ args: ['--nonsense'] }), /exited with status[^]*nonsense/)
})
