'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const { test } = require('node:test')
const { makeDirectory, setUp, until } = require('./support')

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i))

test('waiters beyond the limit of a session are served in order, and block nothing else', async t => {
  const { client } = await setUp(t, { session: 60000 })
  const queue = client.queue('/crowded')
  const items = times(4300, () => client.call('queue.take', { path: '/crowded' }))
  await until(async () => (await queue.state()).waiting > 3500)
  await client.withLock('/other', () => client.counter('/counter').add())
  assert.ok((await queue.state()).waiting < 4096)
  await Promise.all(times(4300, i => queue.add(`${i}`)))
  assert.deepEqual((await Promise.all(items)).map(item => item.value), times(4300, String))
})

test('a burst beyond the limit of unacknowledged results is applied in order', async t => {
  const { client } = await setUp(t, { session: 60000 })
  await client.create('/node')
  assert.deepEqual(await Promise.all(times(20000, () => client.set('/node', ''))), times(20000, i => i + 1))
})

test('a watch that is not read stops buffering, and then continues without a gap', async t => {
  const { client } = await setUp(t, { session: 60000 })
  const watch = client.watch('/large')
  await watch.next()
  await client.create('/large')
  const watches = async () => (await client.read('client.list', [])).clients.reduce((sum, each) => sum + each.watches, 0)
  for (let i = 0; i < 70; i++) await client.set('/large', Buffer.alloc(1000000, i))
  await until(async () => await watches() === 0)
  assert.equal((await watch.next()).kind, 'created')
  for (let i = 0; i < 70; i++) assert.equal((await watch.next()).data[0], i)
})

test('a later write overtakes the calls of an own recipe only if they wait', async t => {
  const { client } = await setUp(t, { session: 600000 })
  const directory = makeDirectory()
  fs.writeFileSync(`${directory}/own.lua`, `return {
    touch = function(tx) tx:set("/own", "touched") end,
    pass = function(tx) if not tx:exists("/open") then return tx:wait("/open") end end }`)
  await client.putRecipes(directory)
  await client.create('/own')
  const crowd = name => Array.from({ length: 4200 }, () => client.call(name))
  assert.equal((await Promise.all([...crowd('own.touch'), client.set('/own', 'last')])).at(-1), 4201)
  await Promise.all([...crowd('own.pass'), client.create('/open')])
})
