'use strict'

const assert = require('node:assert/strict')
const { spawn } = require('node:child_process')
const { once } = require('node:events')
const { test } = require('node:test')
const { ROOT, setUp, until } = require('./support')

test('the example of a graceful shutdown finishes its request, and leaves nothing behind', async t => {
  const { server, client } = await setUp(t, { session: 60000 })
  // The request waits for the test, so that the signal arrives while the lock is held.
  const program = `
    const { main, work } = require('${ROOT}/clients/javascript/graceful-shutdown')
    work.buildReport = () => new Promise(resolve => process.stdin.once('end', resolve).resume() && console.log('building'))
    work.plan = () => new Promise(resolve => setTimeout(resolve, 10))
    main()`
  const env = { ...process.env, TIDELOCK_SERVERS: server.servers, TIDELOCK_ACCESS: '', TIDELOCK_TLS: '', PORT: '0' }
  const service = spawn(process.execPath, ['-e', program], { env, stdio: ['pipe', 'pipe', 'inherit'] })
  t.after(() => service.kill('SIGKILL'))
  let output = ''
  service.stdout.on('data', text => { output += text })
  const members = () => client.registry('/services/api').members()
  await until(async () => (await members()).length === 1)
  const response = fetch(`http://${(await members())[0].data}/`)
  await until(() => output.includes('building'))

  service.kill('SIGTERM')
  await until(async () => (await members()).length === 0)
  assert.equal(await client.election('/leaders/api').leader(), null)
  assert.equal(await client.lock('/locks/report', { try: true }), null)
  const exited = once(service, 'exit')
  service.stdin.end()
  assert.equal(await (await response).text(), 'report 1\n')
  assert.deepEqual(await exited, [0, null])
  assert.ok(await client.lock('/locks/report', { try: true }))
})
