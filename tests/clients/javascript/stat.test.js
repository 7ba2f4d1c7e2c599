'use strict'

const assert = require('node:assert/strict')
const { test } = require('node:test')
const { setUp } = require('./support')

test('a packed stat equals the map in a multi', async t => {
  const { client } = await setUp(t)
  for (const kind of [{ ephemeral: true }, { container: true }, { ttl_ms: 600000 }]) {
    const path = `/${Object.keys(kind)[0]}`
    await client.write('create', [path, ''], kind)
    if (!kind.ephemeral) {
      for (const child of 'abc') await client.create(`${path}/${child}`, '')
      await client.delete(`${path}/a`)
    }
    const written = (await client.write('set', [path, 'seven b'])).stat
    const want = (await client.write('multi', [[['stat', path]]])).results[0].stat
    assert.deepEqual([written, (await client.get(path)).stat, await client.stat(path)], [want, want, want])
  }
})
