/** No write of a former holder is applied, wherever it comes from and however the lock was lost. */
'use strict'

const assert = require('node:assert/strict')
const { spawn } = require('node:child_process')
const { once } = require('node:events')
const { createInterface } = require('node:readline')
const { test } = require('node:test')
const { setUp } = require('./support')

/** Runs in its own process. The pool, the generator and the emitter run their callbacks outside the block. */
async function holder (servers, cause, mode) {
  const { AsyncResource } = require('node:async_hooks')
  const { EventEmitter, once } = require('node:events')
  const { readSync, writeSync } = require('node:fs')
  const { connect } = require('tidelock')
  const [client, second] = await Promise.all([1, 2].map(() => connect({ servers, access: false, session: 60000 })))
  const outside = AsyncResource.bind(run => run())
  const outcomes = {}
  const write = (place, writer = client) => {
    outcomes[place] = writer.set('/data', place).then(() => 'applied', error => error.code)
  }
  const emitter = new EventEmitter().on('job', () => write('listener'))
  const steps = (function * () { yield write('generator') })()
  const live = await client.lock('/live')
  await client.withLock('/lock', async lock => {
    const loss = once(lock.signal, 'abort')
    writeSync(1, `${client.id} ${lock.token}\n`)
    if (mode === 'paused') readSync(0, Buffer.alloc(1)) // after SIGCONT, the writes precede the reading of the notification
    else await Promise.all([loss, once(process.stdin, 'data')])
    write('block')
    write('second client', second)
    outside(() => [write('pool'), steps.next(), emitter.emit('job')])
    if (mode === 'notified') outside(() => write('pool with a second client', second))
    await new Promise(resolve => outside(() => setTimeout(() => resolve(write('timer')))))
    await Promise.all([loss, ...Object.values(outcomes)])
    const survivor = live.held ? live : await outside(() => live.release().then(() => client.lock('/next')))
    await survivor.guarded.counter('/count').add()
  }, { delay: 0, maxHold: cause === 'time limit' ? 1000 : undefined }).catch(error => { outcomes.end = error.code })
  await client.counter('/count').add()
  for (const [place, outcome] of Object.entries(outcomes)) writeSync(1, `${place}: ${await outcome}\n`)
  process.exit()
}

for (const cause of ['expiry', 'time limit', 'deletion', 'revocation']) {
  for (const mode of ['notified', 'paused']) {
    test(`no write of a ${mode} holder is applied after its ${cause}`, async t => {
      const { server, client } = await setUp(t)
      await client.create('/data')
      const program = `(${holder})(...process.argv.slice(1))`
      const child = spawn('node', ['-e', program, server.servers, cause, mode], { stdio: ['pipe', 'pipe', 'inherit'] })
      t.after(() => child.kill('SIGKILL'))
      const [lines, output] = [[], createInterface({ input: child.stdout })]
      const [session, token] = (await once(output, 'line'))[0].split(' ').map(Number)
      output.on('line', line => lines.push(line.replace(/guard_failed|session_expired/, 'refused')))
      if (mode === 'paused') child.kill('SIGSTOP')
      if (cause === 'expiry') await client.read('session.end', [session])
      if (cause === 'deletion') await client.delete('/lock/holder')
      if (cause === 'revocation') await client.call('lock.release', { path: '/lock', token })
      await client.withLock('/lock', () => client.set('/data', 'successor'))
      child.stdin.end('\n')
      child.kill('SIGCONT')
      await once(output, 'close')
      const places = ['block', 'second client', 'pool', 'generator', 'listener',
        ...mode === 'notified' ? ['pool with a second client'] : [], 'timer']
      assert.deepEqual(lines, [...places.map(place => `${place}: refused`), 'end: lock_lost'])
      assert.deepEqual([String((await client.get('/data')).data), await client.counter('/count').get()], ['successor', 2])
    })
  }
}
