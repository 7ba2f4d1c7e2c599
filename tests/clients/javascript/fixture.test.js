/** How the test fixture finds its server. */
'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const path = require('node:path')
const { test } = require('node:test')
const { startServer } = require('tidelock/testing')
const { execute, makeDirectory, setUp } = require('./support')

test('an attached server expires sessions and keeps running', async t => {
  const { server, client } = await setUp(t)
  process.env.TIDELOCK_TEST_SERVER = server.servers
  const attached = await startServer().finally(() => delete process.env.TIDELOCK_TEST_SERVER)
  assert.equal(attached.servers, server.servers)
  const holder = await attached.connect()
  const lock = await holder.lock('/lock')
  await attached.expireSession(holder)
  assert.ok(lock.signal.aborted)
  assert.throws(() => attached.pause(), /TIDELOCK_TEST_SERVER/)
  await assert.rejects(attached.restart(), /TIDELOCK_TEST_SERVER/)
  await attached.stop()
  await client.get('/')
})

test('the server is found in its package', async () => {
  const project = makeDirectory()
  const bin = path.join(project, `node_modules/tidelock-server-${process.platform}-${process.arch}/bin`)
  fs.mkdirSync(bin, { recursive: true })
  fs.symlinkSync((await execute('sh', ['-c', 'command -v tidelockd'])).stdout.trim(), path.join(bin, 'tidelockd'))
  await execute(process.execPath, ['-e', "require('tidelock/testing').startServer().then(server => server.stop())"],
    { cwd: project, env: { NODE_PATH: process.env.NODE_PATH, PATH: '/nonexistent' } })
})
