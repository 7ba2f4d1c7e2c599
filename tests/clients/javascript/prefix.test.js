/** A client with a prefix works only below it, and never returns the prefix. */
'use strict'

const assert = require('node:assert/strict')
const { after, before, test } = require('node:test')
const { startServer } = require('tidelock/testing')
const { aborted, until } = require('./support')

let server, inner, other

before(async () => {
  server = await startServer()
  other = await server.connect({ session: 60000 })
  inner = await server.connect({ session: 60000, prefix: '/p' })
  await other.create('/p')
})
after(() => server.stop())

const first = async follower => { for await (const value of follower) return value }

test('nodes and operations', async () => {
  assert.equal(await inner.create('/n', '1'), '/n')
  assert.match(await inner.create('/', '', { sequential: true }), /^\/\d+$/)
  assert.equal(await inner.create('/p'), '/p')
  assert.equal(await inner.set('/n', '2'), (await other.stat('/p/n')).version)
  assert.equal(String((await inner.get('/n')).data), '2')
  assert.deepEqual(await inner.children('/'), await other.children('/p'))
  const { results } = await inner.write('multi', [[['create', '/n/a', ''], ['copy', '/n', '/m'], ['alive', inner.id]]])
  assert.equal(results[0].path, '/n/a')
  assert.deepEqual((await inner.read('tree', ['/m'], { after: '/m' })).nodes.map(node => node.path), ['/m/a'])
  await inner.delete('/m/a')
  await assert.rejects(inner.get('/p/x'), { code: 'no_node', path: '/p/x' })
})

test('no spelling leaves the prefix', async () => {
  for (const wrong of ['', 'n', '/../n', '//n', Buffer.from('/n')]) {
    await assert.rejects(inner.create(wrong), { code: 'bad_path' })
  }
  await assert.rejects(inner.write('multi', [[[Buffer.from('create'), '/n', '']]]), { code: 'bad_params' })
  for (const prefix of ['/', 'a', '/a/', '/a/../b', 7]) await assert.rejects(server.connect({ prefix }), /prefix/)
})

test('grants and guards', async () => {
  await (await inner.lockAll(['/g/a', '/g/b'], { maxHold: 60000 })).use(async locks => {
    assert.deepEqual(locks.paths, ['/g/a/holder', '/g/b/holder'])
    assert.equal(await other.lock('/p/g/b', { try: true }), null)
    await inner.set('/g', '', { guard: [locks, JSON.parse(JSON.stringify(locks))] })
    await other.set('/p', '', { guard: locks })
  })
  await (await other.lock('/p/g/b', { try: true })).release()
  const writer = await (await inner.readLock('/g/rw')).upgrade()
  await other.delete(inner.fullPath(writer.path))
  await aborted(writer.signal)
  await assert.rejects(writer.use(() => {}), { code: 'lock_lost' })
})

test('recipes and loops', async () => {
  await inner.config('/c').put('1')
  assert.deepEqual(await first(inner.config('/c').follow()), await other.config('/p/c').get())
  assert.equal(await inner.counter('/count').add(), await other.counter('/p/count').get())
  await inner.queue('/q').add('item')
  await (await inner.queue('/q').claim({ lease: 60000 })).use(async claim => {
    await claim.extend()
    await claim.retry()
  })
  assert.equal(String(await inner.queue('/q').take()), 'item')
  const registration = inner.registry('/r').register('a', { healthTimeout: 60000 })
  await registration.wait()
  await registration.update({ state: 'draining' })
  await registration.heartbeat()
  assert.equal((await first(inner.registry('/r').follow()))[0].state, 'draining')
  assert.deepEqual(inner.status().loops.map(loop => loop.path), ['/r'])
  await registration.close()
  await inner.whileLeading('/e', 'me', async term => {
    await term.proclaim('still me')
    assert.equal((await first(inner.election('/e').follow())).path, term.path)
    assert.equal(await first(inner.leaders('/e')), (await other.election('/p/e').leader()).value)
  })
})

test('watches and mirrors', async () => {
  const [watch, mirror] = [inner.watch('/w', { recursive: true }), inner.mirror('/', { maxStaleness: 60000 })]
  assert.equal((await watch.next()).path, '/w')
  await other.create('/p/w', '1')
  assert.equal((await watch.next()).path, '/w')
  await until(async () => String((await mirror.get('/w')).data) === '1' && mirror.stats.localReads)
  assert.deepEqual(await mirror.children('/'), await other.children('/p'))
})

test('nothing was written outside the prefix', async () => {
  assert.deepEqual((await other.children('/')).filter(name => name !== 'tidelock'), ['p'])
})
