/** What rules/guards.py and rules/workers.py leave out: the scopes and the methods of JavaScript. */
'use strict'

const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const { createServer, get } = require('node:http')
const { pipeline } = require('node:stream/promises')
const { after, before, test } = require('node:test')
const { setTimeout: sleep } = require('node:timers/promises')
const { UNGUARDED } = require('tidelock')
const { startServer } = require('tidelock/testing')
const { asyncDispose } = require('../../../clients/javascript/lib/symbols')
const { aborted, execute } = require('./support')

const FENCED = { code: 'guard_failed' }
let server, client, other

before(async () => {
  server = await startServer()
  client = await server.connect()
  other = await server.connect()
})
after(() => server.stop())

const lose = grant => Promise.all([other.delete(grant.path, { guard: UNGUARDED }), aborted(grant.signal)])

test('every kind of write fails in a lost block', async () => {
  await client.create('/every')
  await assert.rejects(client.mutex('/every-lock').runExclusive(async lock => {
    await lose(lock)
    for (const write of [
      () => client.create('/every/a'), () => client.delete('/every'), () => client.write('multi', [[['set', '/every', '']]]),
      () => client.config('/every').put(''), () => client.counter('/every').add(), () => client.queue('/every').add(''),
      () => client.queue('/every').take({ try: true }), () => client.lock('/every'), () => other.set('/every', '')
    ]) await assert.rejects(write, FENCED)
    await client.set('/every', 'cleanup', { guard: UNGUARDED })
  }), { code: 'lock_lost' })
  assert.equal(await client.set('/every', 'after the block'), 2)
})

test('a false guard is an error', async () => {
  for (const guard of [null, undefined, false, '', [], [null], [UNGUARDED]]) {
    await assert.rejects(client.create('/false', '', { guard }), { code: 'bad_params' })
  }
})

test('a timer of a lost block still fails after all other blocks have long ended', async () => {
  let late
  await assert.rejects(client.withLock('/timer-lock', async lock => {
    late = sleep(1200).then(() => client.create('/timer'))
    await lose(lock)
  }), { code: 'lock_lost' })
  await assert.rejects(late, FENCED)
})

test('a failed block disables none of its tasks', async () => {
  let late
  const work = lock => {
    late = aborted(lock.signal).then(() => client.create('/sibling')) // it starts during the release
    throw new RangeError()
  }
  await assert.rejects(client.mutex('/sibling-lock').runExclusive(work), RangeError)
  await late
})

test('a task is fenced if only the release shows the loss', async () => {
  let late
  await assert.rejects(client.withLock('/unnoticed-lock', lock => {
    execFileSync('tidelock', ['--servers', server.servers, 'delete', lock.path]) // no notification is read meanwhile
    late = aborted(lock.signal).then(() => Promise.allSettled([client, other].map(each => each.create('/unnoticed'))))
  }), { code: 'lock_lost' })
  assert.deepEqual((await late).map(outcome => outcome.reason?.code), ['guard_failed', 'guard_failed'])
})

test('a guarded view guards recipes and acquisitions', async () => {
  const lock = await client.lock('/view-lock')
  const counter = lock.guarded.counter('/view')
  assert.equal(await lock.guarded.withLock('/view-inner', inner => inner.client === client && counter.add()), 1)
  await other.delete(lock.path)
  for (const call of [() => counter.add(), () => counter.add(1, { guard: UNGUARDED }), () => lock.guarded.lock('/view-inner')]) {
    await assert.rejects(call, FENCED)
  }
  await lock.release()
})

test('take is a write that a lost grant fences', async () => {
  await other.queue('/taken').add('item')
  const lock = await client.lock('/taken-lock')
  await lose(lock)
  await assert.rejects(client.queue('/taken').take(), FENCED)
  await lock.release()
  assert.equal(String(await client.queue('/taken').take()), 'item')
})

test('a web handler that does not respond after a disconnect loses its lock, and cannot write', async t => {
  const middleware = client.lockRequest(request => request.url, { grace: 10 })
  const outcome = new Promise(resolve => {
    const web = createServer((request, response) => middleware(request, response, async () => {
      request.socket.destroy()
      await aborted(response.locals.lock.signal)
      await other.lock('/silent', { guard: UNGUARDED }).then(lock => lock.release())
      resolve(client.create('/silent-data'))
    })).listen(0, '127.0.0.1', () => get(`http://127.0.0.1:${web.address().port}/silent`).on('error', () => {}))
    t.after(() => web.close())
  })
  await assert.rejects(outcome, { ...FENCED, message: /handed over/ })
})

test('a disconnect during a pipeline ends the lock without the grace', async t => {
  const middleware = client.lockRequest(request => request.url, { grace: 3600000 })
  await new Promise(resolve => {
    const web = createServer((request, response) => middleware(request, response, () => {
      resolve(aborted(response.locals.lock.signal))
      pipeline(async function * () { for (;;) yield await sleep(1, 'chunk') }, response).catch(() => {})
    })).listen(0, '127.0.0.1', () => get(`http://127.0.0.1:${web.address().port}/streamed`, response => response.destroy()))
    t.after(() => web.close())
  })
  await other.withLock('/streamed', () => {})
})

test('`await using` is part of a deadlock, and its loss does not fence the code after it', async () => {
  const held = await client.lock('/using-twice')
  const dispose = held[asyncDispose]
  await assert.rejects(client.lock('/using-twice'), { code: 'deadlock' })
  await lose(held)
  await assert.rejects(dispose(), { code: 'lock_lost' })
  await client.withLock('/using-again', () => client.create('/after-using'))
})

test('another client can wait for the lock of an `await using` that shares its context', async () => {
  const held = await client.lock('/using-beside', { delay: 0 })
  const dispose = held[asyncDispose]
  await Promise.all([other.withLock('/using-beside', () => {}), sleep(50).then(() => lose(held))])
  await assert.rejects(dispose(), { code: 'lock_lost' })
})

test('a web handler reports success after its own release, but not after a loss', async t => {
  const middleware = client.lockRequest(request => request.url)
  const web = createServer((request, response) => middleware(request, response, async () => {
    const { lock } = response.locals
    if (request.url === '/released') await lock.release()
    else await Promise.all([other.delete(lock.path, { guard: UNGUARDED }), aborted(lock.signal)])
    response.setHeader('content-length', 2).end('ok')
  }))
  t.after(() => web.close())
  await new Promise(resolve => web.listen(0, '127.0.0.1', resolve))
  const statusOf = path => new Promise(resolve => get(`http://127.0.0.1:${web.address().port}${path}`, { agent: false },
    response => response.resume().on('end', () => resolve(response.statusCode))))
  assert.deepEqual([await statusOf('/released'), await statusOf('/taken-away')], [200, 503])
})

test('an upgrade guards in place of its read lock', async () => {
  await (await client.readLock('/upgrade-lock')).use(async reader => {
    const writer = await reader.upgrade()
    await client.create('/upgrade')
    await other.delete(writer.path)
    await assert.rejects(client.set('/upgrade', ''), FENCED)
    await writer.release()
  })
})

test('a task of a block can wait for the same lock', async () => {
  let second
  await client.withLock('/same-lock', async () => {
    second = client.withLock('/same-lock', () => client.create('/same'))
    await client.stat('/')
  })
  await second
})

test('listeners and registrations run outside the block in which they were caused', async () => {
  const own = await server.connect()
  let cleanup, registration
  await assert.rejects(own.withLock('/listener-lock', async lock => {
    registration = own.registry('/listeners').register('a')
    lock.signal.addEventListener('abort', () => { cleanup = lock.release().then(() => own.create('/listener')) })
    for (const until = Date.now() + 300; Date.now() < until;) ; // the block itself notices the loss
    assert.equal(lock.held, false)
  }, { maxHold: 250 }), { code: 'lock_lost' })
  await cleanup
  await server.expireSession(own)
  await registration.wait()
})

test('a worker in a lost block ends and uses no attempt', async () => {
  const queue = client.queue('/deposed')
  for (const data of ['first', 'second']) await queue.add(data, { maxAttempts: 1 })
  await assert.rejects(client.withLock('/deposed-lock', lock => queue.work(() => lose(lock))), FENCED)
  assert.equal(String(await queue.take({ try: true })), 'second')
})

test('`await using` fails if the claim has no decision', async () => {
  const queue = client.queue('/undecided')
  await queue.add('item')
  await assert.rejects((await queue.claim())[asyncDispose], { code: 'bad_params', message: /call done/ })
  assert.equal(await queue.size(), 1)
})

test('the async context is tracked only while a block or a task of a lost block may write', async () => {
  const program = `
    const { AsyncLocalStorage } = require('node:async_hooks')
    const { disable } = AsyncLocalStorage.prototype
    let disabled = 0
    AsyncLocalStorage.prototype.disable = function () { disabled++; disable.call(this) }
    const collect = async () => { gc(); await new Promise(setImmediate) }
    require('tidelock').connect({ servers: '${server.servers}', access: false }).then(async client => {
      await client.withLock('/tracked', () => client.withLock('/tracked-inner', () => {}).then(() => console.log(disabled)))
      console.log(disabled)
      let resume, write
      await client.withLock('/tracked', async lock => {
        write = new Promise(resolve => { resume = resolve }).then(() => client.create('/untracked'))
        await client.delete(lock.path)
      }).catch(() => {})
      await collect()
      resume()
      console.log(disabled, await write.catch(error => error.code))
      await client.close()
    })`
  assert.equal((await execute('node', ['--expose-gc', '-e', program])).stdout, '0\n1\n1 guard_failed\n')
})

test('a block that never ends keeps its lock, but not the process', async () => {
  const program = `
    require('tidelock').connect({ servers: '"${server.servers}"', access: false, session: 60000 }).then(client =>
      client.withLock('/forever', () => client.close().then(() => new Promise(() => console.log('closed')))))`
  assert.equal((await execute('node', ['-e', program])).stdout, 'closed\n')
  assert.equal(await other.lock('/forever', { try: true }), null)
})
