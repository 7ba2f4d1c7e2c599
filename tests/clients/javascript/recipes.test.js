'use strict'

const assert = require('node:assert/strict')
const { after, before, test } = require('node:test')
const { inspect } = require('node:util')
const { Grant, InvalidArgumentError, LockLostError, RefusedError, TimeoutError } = require('tidelock')
const { startServer } = require('tidelock/testing')
const { aborted, until } = require('./support')

let server, client, other

before(async () => {
  server = await startServer()
  client = await server.connect()
  other = await server.connect()
})
after(() => server.stop())

const nextOf = async iterator => (await iterator.next()).value

test('releasing a re-entrant grant twice leaves the other one held', async () => {
  const first = await client.lock('/reentrant', { reentrant: true })
  const second = await client.lock('/reentrant', { reentrant: true })
  second.signal.addEventListener('abort', () => second.release())
  await Promise.all([second.release(), second.release()])
  assert.deepEqual([first.held, second.held, await other.lock('/reentrant', { try: true })], [true, false, null])
  await first.release()
  assert.equal(await other.withLock('/reentrant', () => 'ran', { try: true }), 'ran')
})

test('a scope reports a lost lock, but prefers an unrelated error of its work', async () => {
  const lose = lock => Promise.all([aborted(lock.signal), other.delete(lock.path)])
  const isLoss = error => error instanceof LockLostError && error.cause.code === 'no_node'
  await assert.rejects(client.withLock('/lost/1', lose), isLoss)
  await assert.rejects(client.withLock('/lost/2', lock => lose(lock).then(() => lock.signal.throwIfAborted())), isLoss)
  await assert.rejects(client.withLock('/lost/3', lock => lose(lock).then(() => JSON.parse('{'))), SyntaxError)
})

test('printing a grant or a client shows no secret', async () => {
  const lock = await client.lock('/printed')
  assert.equal(JSON.stringify(lock), JSON.stringify({ path: '/printed/holder', token: lock.token }))
  const objects = [lock, client, client.watch('/printed'), client.queue('/printed')]
  assert.doesNotMatch(inspect(objects, { depth: null, showHidden: true, getters: true, customInspect: false }), /secret|Buffer/)
})

test('a grant of another recipe can be tracked', async () => {
  const lease = new Grant(client, await client.call('id.lease', { path: '/shards', size: 1 }), 'id.release')
  await lease.use(() => assert.equal(lease.held, true))
  assert.equal((await other.call('id.lease', { path: '/shards', size: 1, try: true })).number, 0)
})

test('any function that gives a grant has a block and a try form, and keeps its time limit', async () => {
  const args = { path: '/generic', max_hold: 60000 }
  const inner = await client.withGrant('lock.acquire', args, async grant => {
    assert.ok(grant.result.remaining > 0)
    return other.withGrant('lock.acquire', args, assert.fail, { try: true })
  })
  assert.equal(inner, null)
  assert.deepEqual(Object.keys(args), ['path', 'max_hold'])
  const result = await client.call('lock.acquire', args)
  assert.throws(() => new Grant(client, result, 'lock.release'), { code: 'bad_params', message: /client\.acquire/ })
})

test('an upgrade and a downgrade replace the grant', async () => {
  const [reader, rival] = [await client.readLock('/rw'), await other.readLock('/rw')]
  assert.equal(await reader.upgrade({ try: true }), null)
  await rival.release()
  const writer = await reader.upgrade()
  assert.deepEqual([reader.held, reader.loss, writer.held], [false, null, true])
  assert.deepEqual([(await writer.downgrade()).held, writer.held], [true, false])
})

test('an abort right after the call leaves no lock, node or lost item', async () => {
  await other.queue('/jobs').add('only')
  const operations = [
    signal => client.lock('/aborted', { signal }),
    signal => client.call('lock.acquire', { path: '/aborted' }, { signal }),
    signal => client.create('/ephemeral', '', { ephemeral: true, signal }),
    signal => client.queue('/jobs').take({ signal }),
    signal => client.call('queue.take', { path: '/jobs' }, { signal })
  ]
  for (const operation of operations) {
    const controller = new AbortController()
    const outcome = operation(controller.signal)
    controller.abort()
    await assert.rejects(outcome, { name: 'AbortError' })
    await client.counter('/in-order').add()
    await until(async () => !await other.query('lock.holder', { path: '/aborted' }) && !await other.stat('/ephemeral') &&
      await other.query('queue.peek', { path: '/jobs' }).then(queue => queue.next === 'only'))
  }
})

test('time limits are checked, and a very long one does not fire', async () => {
  await assert.rejects(client.get('/', { timeout: NaN }), { code: 'bad_params' })
  await assert.rejects(client.get('/', { signal: new AbortController() }), { code: 'bad_params' })
  await assert.rejects(client.create('/never', '', { timeout: 0 }), TimeoutError)
  for (const limit of [2 ** 40, Number.MAX_VALUE, Infinity]) {
    const lock = await other.lock('/long')
    const waiter = client.withLock('/long', () => {}, { wait: limit, timeout: limit })
    await until(async () => (await other.query('lock.state', { path: '/long' })).waiting === 1)
    await Promise.all([lock.release(), waiter])
  }
  assert.equal(await client.stat('/never'), null)
})

test('a claim is given back unless it is done', async () => {
  const queue = client.queue('/claims')
  await queue.add('text')
  await assert.rejects((await queue.claim()).use(() => JSON.parse('{')), SyntaxError)
  const lost = await queue.claim()
  await other.delete(lost.path)
  await assert.rejects(lost.done(), LockLostError)
  await (await queue.claim()).use(async claim => {
    assert.deepEqual(claim.data, Buffer.from('text'))
    await claim.done()
    await claim.done()
  })
  assert.equal(await queue.take({ try: true }), null)
})

test('a counter keeps all 64 bits', async () => {
  const counter = client.counter('/counter')
  await counter.set(2n ** 62n)
  assert.equal(await counter.add(), 2n ** 62n + 1n)
  await assert.rejects(counter.add(2 ** 60), { code: 'bad_params' })
  await assert.rejects(counter.set(1, { expected: 0 }), error => error instanceof RefusedError && error.reason === 'conflict')
})

test('followers of an election and a registry need no session', async () => {
  const observer = await server.connect({ session: false })
  const stop = new AbortController()
  const leaders = observer.election('/election').follow({ signal: stop.signal })
  const members = observer.registry('/service').follow({ signal: stop.signal })
  assert.deepEqual([await nextOf(leaders), await nextOf(members)], [null, []])
  const term = await client.lead('/election', 'a')
  assert.equal((await nextOf(leaders)).token, term.token)
  await term.proclaim('b')
  assert.equal((await nextOf(leaders)).value, 'b')
  const replaced = await client.registry('/service').join('web', { data: 'old' })
  await other.registry('/service').join('web', { data: 'new', takeOver: true })
  await assert.rejects(replaced.update({ data: 'stale' }), { code: 'guard_failed' })
  await replaced.release()
  assert.equal((await nextOf(members))[0].data, 'new')
  const ends = [leaders.next(), members.next()]
  stop.abort()
  assert.deepEqual((await Promise.all(ends)).map(end => end.done), [true, true])
})

test('a stopped leader keeps its term until its work has returned', async () => {
  const stop = new AbortController()
  const result = await client.whileLeading('/stopping', 'a', async term => {
    stop.abort()
    assert.deepEqual([term.signal.aborted, await other.lead('/stopping', 'b', { try: true })], [true, null])
    return 'finished'
  }, { signal: stop.signal })
  assert.deepEqual([result, await other.election('/stopping').leader()], ['finished', null])
  const texts = ['{', '7']
  assert.equal(await client.whileLeading('/stopping', 'a', () => JSON.parse(texts.shift())), 7)
  await assert.rejects(client.whileLeading('no-slash', 'a', () => {}), { code: 'bad_path' })
})

test('a watch serves concurrent readers in order', async () => {
  const watch = client.watch('/watched')
  const events = Promise.all([watch.next(), watch.next()])
  await client.create('/watched', 'x')
  assert.deepEqual((await events).map(event => event.kind), ['ready', 'created'])
  const pending = watch.next()
  watch.close()
  await assert.rejects(pending, { code: 'closed' })
  await assert.rejects(client.watch(new Date()).next(), { code: 'bad_path' })
})

test('data of the wrong type is an invalid argument', async () => {
  await assert.rejects(client.queue('/typed').add({ a: 1 }), InvalidArgumentError)
  await assert.rejects(client.config('/typed').put(7), InvalidArgumentError)
})

test('a wait that the server ends has a descriptive message', async () => {
  await assert.rejects(client.queue('/empty').claim({ wait: 0 }), { code: 'timeout', message: /^timeout: the call / })
})

test('connect rejects a misspelled option, and ignores the settings of the application', async () => {
  await assert.rejects(server.connect({ reopen_session: true }), { code: 'bad_option', message: /use reopenSession/ })
  await assert.rejects(server.connect({ sessionTimeout: 5000 }), { code: 'bad_option', message: /use session$/ })
  assert.equal((await server.connect({ logLevel: 'debug', sessionTimeout: 5000, session: 5000 })).timeout, 5000)
})

test('a dead letter has the ID from add and the error of the work', async () => {
  const queue = client.queue('/failing')
  const id = await queue.add('x', { maxAttempts: 1 })
  await assert.rejects((await queue.claim()).use(() => { throw new RangeError('no such address') }), RangeError)
  assert.deepEqual((await queue.deadLetters()).map(letter => [letter.id, letter.error]), [[id, 'RangeError: no such address']])
})
