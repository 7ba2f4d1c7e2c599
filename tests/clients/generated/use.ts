// Calls awkward.lua and a built-in recipe through their generated clients.
import * as assert from 'node:assert/strict'
import { connect } from 'tidelock'
import { AwkwardClient, ErrorCode } from './awkward'
import { ConfigClient } from './config'

async function main (): Promise<void> {
  const client = await connect()
  const awkward = new AwkwardClient(client)
  const result = await awkward.echo({
    big: 2n ** 63n - 1n,
    raw: Buffer.from('text'),
    text: 'caf\xe9',
    ratio: 2,
    items: [{ id: 'a', tags: [Buffer.from([255]), ''] }],
    by_name: { k: [1, undefined] },
    inner: { flag: false },
    color: 'a "b"\\u0022\n\u{1f512}'
  })
  assert.deepEqual([result.big, result.raw, result.text], [2n ** 63n - 1n, Buffer.from('text'), 'caf\xe9'])
  assert.deepEqual(result.items[0].tags, [Buffer.from([255]), Buffer.alloc(0)])
  assert.deepEqual([result.by_name, result.inner?.flag, (result.small ?? 0) + 1], [{ k: [1, undefined] }, false, 1])
  const names = await awkward.asQuery().class({ class: 1, '1st': 3, '\xe9': 4, 'a "b"\\u0022\n\u{1f512}': 'odd' })
  assert.deepEqual([names.class, names['1st'], names['\xe9'], names['a "b"\\u0022\n\u{1f512}']], [1, 3, 4, 'odd'])
  assert.equal(await awkward.wait({ path: '/ts', try: true }), undefined)
  await assert.rejects(awkward.wait({ path: '/ts' }, { wait: 50 }), { code: 'timeout' })
  await client.create('/ts', 'here')
  assert.deepEqual(await awkward.wait({ path: '/ts' }), Buffer.from('here'))
  const full: ErrorCode = 'full'
  await assert.rejects(awkward.fillUp(), { reason: full })
  assert.deepEqual([await awkward.empty(), await awkward.then_([1])], [{ list: [], record: {} }, [1]])
  await assert.rejects(awkward.lie(), { code: 'bad_result' })
  // @ts-expect-error: a path is a string
  await assert.rejects(awkward.wait({ path: 5 }), { reason: 'bad_argument' })
  await assert.rejects(awkward.seat({ path: '/ts-seat', row: 'text' }), { code: 'bad_result' })
  const seat = await awkward.seat({ path: '/ts-seat', row: 7 }, { wait: 10000 })
  await seat.use(async () => {
    assert.deepEqual([seat.held, seat.fields.row], [true, 7])
    assert.equal(await awkward.trySeat({ path: '/ts-seat', row: 8 }), null)
  })
  assert.ok(((await awkward.tryStand({ path: '/ts-seat' }))?.token ?? 0) > seat.token)
  const config = new ConfigClient(client)
  assert.equal((await config.putAll({ items: [{ path: '/ts-config', data: 'v' }] }))[0].version, 1)
  assert.deepEqual((await config.asQuery().get({ path: '/ts-config' }))?.data, Buffer.from('v'))
  await client.close()
  console.log('passed')
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})
