'use strict'

const assert = require('node:assert/strict')
const { test } = require('node:test')
const vm = require('node:vm')
const { InvalidArgumentError, pack, unpack } = require('tidelock')
const { MessageReader } = require('../../../clients/javascript/lib/decode')
const { encodeWrite } = require('../../../clients/javascript/lib/encode')

const roundTrip = value => unpack(pack(value))[0]
const nest = levels => levels === 0 ? 1 : [nest(levels - 1)]
const encodeCall = args => encodeWrite('call', ['echo.back', args], {})

const UNCHANGED = [
  null, true, 0, -1, 2.5, NaN, Infinity, 1e300, 2 ** 32, -(2 ** 31) - 1, 2 ** 53 - 1, 1 - 2 ** 53,
  2n ** 53n, 2n ** 53n + 1n, -(2n ** 53n) - 1n, 2n ** 64n - 1n, -(2n ** 63n),
  '', 'grüß 🌊', '\ufeff', '\ufeff' + 'x'.repeat(300), '\ufeff' + 'x'.repeat(70000), { ['\ufeff' + 'k'.repeat(300)]: 1 },
  Buffer.alloc(0), Buffer.of(0xff, 0), Buffer.alloc(70000, 7), [], {}, Array(70000).fill(1), { a: [{ b: Buffer.of(1) }] },
  JSON.parse('{"__proto__": {"polluted": true}, "constructor": 1}'),
  [new Map([[Buffer.of(0x80), { a: [2n ** 60n] }], [Buffer.of(0x81), Array(20).fill('b')], ['text', null]])]
]

test('a supported value arrives unchanged', () => {
  for (const value of UNCHANGED) assert.deepEqual(roundTrip(value), value)
  assert.deepEqual(roundTrip(UNCHANGED), UNCHANGED)
  assert.equal({}.polluted, undefined)
})

test('an integer beyond 32 bits is not sent as a float', () => {
  assert.deepEqual([pack(2 ** 40)[0], pack(-(2 ** 40))[0]], [0xcf, 0xd3])
})

test('other containers are converted without loss', () => {
  class Order { id = 7 }
  class Price {
    #cents = 1999
    toJSON () { return `${this.#cents / 100}` }
  }
  const bytes = Uint8Array.of(1, 2, 3)
  const foreign = vm.runInNewContext('({ list: [1], bytes: new Uint8Array([1]), empty: {} })')
  assert.deepEqual(
    roundTrip([new Map([['a', 1]]), bytes.buffer, new DataView(bytes.buffer, 1), new Order(), new Price(), { a: undefined }]),
    [{ a: 1 }, Buffer.of(1, 2, 3), Buffer.of(2, 3), { id: 7 }, '19.99', {}])
  assert.deepEqual(roundTrip(foreign), { list: [1], bytes: Buffer.of(1), empty: {} })
})

test('a value that would change its meaning is rejected', () => {
  const cycle = {}
  cycle.self = cycle
  class Opaque {}
  class Endless { toJSON () { return this } }
  const values = [
    new Date(0), new Set([1]), new Map([[1, 2]]), /x/, new Error('x'), new URL('http://localhost'), Promise.resolve(),
    Float32Array.of(1), Object(1), new WeakMap(), new Opaque(), new Endless(), () => {}, Symbol('s'), cycle,
    2n ** 64n, -(2n ** 63n) - 1n, '\ud800', { '\udc00': 1 }, { get broken () { throw new Error('no') } }
  ]
  for (const value of values) {
    assert.throws(() => encodeCall({ value }), error => error instanceof InvalidArgumentError && error.code === 'bad_params')
  }
})

test('the limits of depth and size are exact', () => {
  encodeCall(nest(14))
  assert.throws(() => encodeCall(nest(15)), { code: 'bad_params' })
  encodeCall(Buffer.alloc(1 << 20))
  for (const value of [Buffer.alloc(1100000), '€'.repeat(400000), Array(2 ** 31)]) {
    assert.throws(() => encodeCall(value), { code: 'too_large' })
  }
  assert.throws(() => encodeWrite('set', ['/a', Buffer.alloc(1 << 20)], { guard: 'x'.repeat(5000) }), { code: 'too_large' })
})

test('a structure that shares its parts is rejected before it is expanded', () => {
  let value = 1
  for (let i = 0; i < 12; i++) value = Array(100).fill(value)
  assert.throws(() => encodeCall(value), { code: 'too_large' })
})

test('a key that is not text does not break decoding', () => {
  assert.deepEqual(unpack(Buffer.from('82c4016101c302', 'hex')), [{ a: 1, true: 2 }, 7])
})

test('messages are found wherever the stream is split', () => {
  const values = UNCHANGED.filter(value => pack(value).length < 1000)
  const stream = Buffer.concat(values.map(pack))
  for (const size of [1, 2, 3, 7, 64]) {
    const reader = new MessageReader()
    const received = []
    for (let at = 0; at < stream.length; at += size) reader.push(stream.subarray(at, at + size), value => received.push(value))
    assert.deepEqual(received, values)
  }
  assert.throws(() => unpack(pack('incomplete').subarray(0, 5)), RangeError)
})
