/**
 * driver.js -- lets conformance.py drive the JavaScript client. orders.py says what comes and goes.
 */
'use strict'

const readline = require('readline')
const { Client, TidelockError, pack, unpack } = require('../../clients/javascript/tidelock')

let client
const grants = {}
const watches = {}
const given = value => value === null ? undefined : value

const orders = {
  async connect ({ servers, session_ms: session, timeout_ms: timeout, cluster, access }) {
    client = await Client.connect({ servers, session, timeout, cluster, access })
  },
  create: (path, data, options) => client.create(path, data, options),
  async get (path) {
    const { data, version } = await client.get(path)
    return [data, version]
  },
  set: (path, data, version, lock) =>
    client.set(path, data, { version: given(version), guard: grants[lock] }),
  delete: path => client.delete(path),
  children: path => client.children(path),
  call: (name, args) => client.call(name, args),
  async lock (path, wait) {
    grants[path] = await client.lock(path, { wait: given(wait) })
    return [grants[path].path, grants[path].token]
  },
  async lead (path, value, wait) {
    grants[path] = await client.lead(path, value, { wait: given(wait) })
    return [grants[path].path, grants[path].token]
  },
  release: path => grants[path].release(),
  held: path => grants[path].held,
  lost: (path, wait) => new Promise(resolve => {
    const { signal } = grants[path]
    if (signal.aborted) resolve(signal.reason.code)
    signal.addEventListener('abort', () => resolve(signal.reason.code))
    setTimeout(resolve, wait, null)
  }),
  watch (path, recursive) { watches[path] = client.watch(path, { recursive }) },
  async next (path, wait) {
    const event = await watches[path].next(wait)
    return event && [event.kind, event.path, event.data]
  },
  close: () => client.close()
}

readline.createInterface({ input: process.stdin }).on('line', async line => {
  const [[number, name, ...args]] = unpack(Buffer.from(line, 'hex'))
  let answer
  try {
    answer = [number, null, await orders[name](...args)]
  } catch (e) {
    if (!(e instanceof TidelockError)) throw e
    answer = [number, [e.code, e.message], null]
  }
  process.stdout.write(pack(answer).toString('hex') + '\n')
}).on('close', () => process.exit())
