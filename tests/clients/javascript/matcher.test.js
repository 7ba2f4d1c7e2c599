/** The matcher for `get` must agree with the general decoder. */
'use strict'

const assert = require('node:assert/strict')
const { once } = require('node:events')
const net = require('node:net')
const { test } = require('node:test')
const { pack, unpack } = require('tidelock')
const { ResponseMatcher } = require('../../../clients/javascript/lib/matcher')
const { setUp } = require('./support')

/** Returns the bytes of a server's response to `get`. */
async function rawResponse (server, path) {
  const [host, port] = server.servers.split(':')
  const socket = net.connect(Number(port), host)
  const ask = async (method, ...params) => {
    socket.write(pack([0, 70000, method, params]))
    return (await once(socket, 'data'))[0]
  }
  await ask('hello', 2)
  const response = await ask('get', path)
  socket.destroy()
  return response
}

test('a response is decoded as by the general decoder, or not at all', async t => {
  const { server, client } = await setUp(t)
  const matcher = new ResponseMatcher()
  const responses = []
  for (const size of [0, 300]) {
    const path = await client.create(`/${size}`, Buffer.alloc(size, 7), { ephemeral: true })
    responses.push(await rawResponse(server, path))
  }
  for (const response of responses) {
    assert.deepEqual([matcher.match(response, 0), matcher.end], unpack(response), 'update matcher.js')
    for (let at = 0; at < response.length; at++) {
      assert.equal(matcher.match(response.subarray(0, at), 0), null)
      for (const byte of [0, 0x1f, 0x20, 0x7f, 0x80, 0xc0, 0xc4, 0xc5, 0xcc, 0xcd, 0xce, 0xcf, 0xd3, 0xff]) {
        const changed = Buffer.from(response).fill(byte, at, at + 1)
        const message = matcher.match(changed, 0)
        if (message) assert.deepEqual([message, matcher.end], unpack(changed))
      }
    }
  }
})
