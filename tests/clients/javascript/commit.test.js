/** A transaction with the option `release`. */
'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const { after, before, test } = require('node:test')
const { UNGUARDED } = require('tidelock')
const { startServer } = require('tidelock/testing')
const { ROOT, aborted, until } = require('./support')

const FENCED = { code: 'guard_failed' }
const AUDITED = `return {
  acquire = function(tx) return tx:grant('/audited', nil, {}) end,
  release = function(tx, args) tx:delete(args.path) tx:create('/audit/released', '') return true end
}`
let server, client, other

before(async () => {
  server = await startServer()
  client = await server.connect({ session: 600000 })
  other = await server.connect({ session: 600000 })
})
after(() => server.stop())

const create = (path, release, options) => client.write('multi', [[['create', path, 'x']]], { release, ...options })
const isFree = async grant => !await other.stat(grant.path)

test('the write lands, the lock is free, and its block succeeds', async () => {
  await client.withLock('/lands-lock', async lock => {
    const { results } = await create('/lands', lock, { signal: lock.signal })
    assert.deepEqual([results[0].path, lock.held, lock.loss], ['/lands', false, null])
    assert.ok(await isFree(lock))
    await assert.rejects(client.set('/lands', 'too late'), FENCED)
  })
  await client.set('/lands', 'unguarded')
})

test('the block cannot write after a failed transaction', async () => {
  await client.withLock('/fallback-lock', async lock => {
    await assert.rejects(create('/missing/child', lock), { code: 'no_node' })
    await assert.rejects(client.create('/fallback', ''), FENCED)
  })
})

test('a failed transaction reports its error, and the lock is free', async () => {
  for (const [operations, options, error] of [
    [[['set', '/missing', '']], {}, { code: 'no_node' }],
    [[['create', '/never', Symbol('invalid')]], {}, { code: 'bad_params' }],
    [[['create', '/never', '']], { guard: null }, { code: 'bad_params' }],
    [[['create', '/never', '']], { signal: AbortSignal.abort() }, { name: 'AbortError' }]
  ]) {
    const lock = await client.lock('/fails')
    await assert.rejects(client.write('multi', [operations], { release: lock, ...options }), error)
    if (options.signal) await until(() => isFree(lock))
    assert.ok(await isFree(lock))
  }
  assert.equal(await other.stat('/never'), null)
})

test('nothing is written after a loss', async () => {
  const known = await client.lock('/known')
  await Promise.all([other.delete(known.path), aborted(known.signal)])
  await assert.rejects(create('/lost', known), FENCED)

  await assert.rejects(client.withLock('/unknown', async lock => {
    const deleted = client.delete(lock.path) // the client learns of it after it has sent the transaction
    await assert.rejects(create('/lost', lock, { guard: UNGUARDED }), FENCED)
    await deleted
  }), { code: 'lock_lost' })
  assert.equal(await other.stat('/lost'), null)
})

test('a re-entrant lock loses one hold, which cannot commit again', async () => {
  const outer = await client.lock('/twice', { reentrant: true })
  await client.withLock('/twice', async inner => {
    await create('/once', inner)
    await assert.rejects(create('/again', inner), FENCED)
  }, { reentrant: true })
  assert.ok(outer.held && !await isFree(outer))
  await create('/again', outer)
  assert.ok(await isFree(outer))
})

test('a declared grant is released, also under a prefix', async () => {
  await other.create('/tidelock/recipes/declared', fs.readFileSync(`${ROOT}/tests/recipes/declared.lua`), { parents: true })
  const inside = await server.connect({ prefix: '/app' })
  const grant = await inside.acquire('declared.noted', { path: inside.fullPath('/own') })
  const { results } = await inside.write('multi', [[['create', '/written', '']]], { release: grant })
  assert.equal(results[0].path, '/written')
  assert.equal(await inside.stat(grant.path), null)
})

test('only a grant of this client, and no claim, can be released', async () => {
  await client.queue('/jobs').add('job')
  const grants = [await other.lock('/foreign'), await client.queue('/jobs').claim()]
  for (const release of [...grants, null, undefined]) await assert.rejects(create('/wrong', release), { code: 'bad_params' })
  await assert.rejects(client.write('set', ['/', ''], { release: grants[0] }), { code: 'bad_option' })
  assert.ok(grants.every(grant => grant.held))
})

test('a transaction that exceeds a quota fails, and the lock below that quota is free', async () => {
  const lock = await client.lock('/full/lock')
  await other.write('quota.set', ['/full'], { nodes: 1 })
  await assert.rejects(create('/full/more', lock), { code: 'over_quota' })
  assert.ok(await isFree(lock))
})

test('a rejected release does not change the result, and can be repeated', async () => {
  await other.create('/tidelock/recipes/audited', AUDITED, { parents: true })
  await other.create('/audit/first', '', { parents: true })
  await other.write('quota.set', ['/audit'], { nodes: 1 })
  const grant = await client.acquire('audited.acquire', {}, { release: 'audited.release' })
  assert.equal((await create('/landed', grant)).results[0].path, '/landed')
  await assert.rejects(grant.release(), { code: 'over_quota' })
  await other.write('quota.set', ['/audit'], { nodes: 0 })
  await grant.release()
  assert.ok(await isFree(grant))
})

test('a waiter sees the write after a crash of the server', async () => {
  const lock = await client.lock('/crash')
  const seen = other.withLock('/crash', () => other.stat('/before-release'))
  await until(async () => (await other.query('lock.state', { path: '/crash' })).waiting === 1)
  server.pause()
  await Promise.all([create('/before-release', lock), server.restart()])
  assert.ok(await seen)
})

test('the release continues after a timeout', async () => {
  const lock = await client.lock('/slow')
  server.pause()
  await assert.rejects(create('/maybe', lock, { timeout: 50 }), { code: 'timeout' }).finally(() => server.resume())
  await until(() => isFree(lock))
})
