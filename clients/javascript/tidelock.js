/**
 * A client of Tidelock in one file: copy it beside your program.
 *
 *     const { Client } = require('./tidelock')
 *
 *     const client = await Client.connect({ servers: '10.0.0.1:7400,10.0.0.2:7400' })
 *     await client.withLock('/locks/report', async lock => {         // waits for its turn
 *       await client.create('/report', 'done', { guard: lock })      // refused if the lock was lost
 *     })
 *     await client.close()
 *
 * It needs Node.js 18 and nothing else. A client has one session, which it keeps alive on whichever
 * server can be reached. Each write is done once, also when a connection or a server is lost in the
 * middle; reads see everything that was written before. When no server was reached for the session's
 * whole time, the client is over: what it held is free, everything fails with `session_expired`,
 * and the program makes another one.
 *
 * Every failure is a `TidelockError`; its `code` is the name that the server gave it, such as `no_node`.
 * A write that fails with `busy` or `disk_full` had no effect.
 */
'use strict'

const fs = require('fs')
const net = require('net')
const tls = require('tls')

const AGAIN = ['busy', 'pending'] // the same server will do it later
const ELSEWHERE = ['no_quorum', 'stopping', 'disk_full', 'closed', 'not_attached']
const RETRY_MS = { busy: 10000, disk_full: 5000 } // how long a write is retried after these rejections
// The client's own requests, which are retried even after a persistent rejection.
const UPKEEP = ['session.renew', 'session.close', 'session.ack', 'call.cancel', 'grant.watch', 'unwatch']
const NEEDS = { 'session.ack': 'session_ack', 'grant.watch': 'grant_watch' } // skipped without the feature
// Limits for the results that no write has acknowledged. The overhead also limits their number.
const [ACK_SOON_BYTES, ACK_NOW_BYTES, RESULT_OVERHEAD_BYTES] = [8 << 10, 1 << 20, 128]
const ACK_EXCEPT_MAX = 8192
const REQUEST_BYTES_MAX = (1 << 20) + 3072 // leaves room for the session's options
const DEPTH_MAX = 16
const ADDRESS = /^(?:unix:.+|(\[[^\]]+\]|[^:[\]]+)(?::(\d+))?)$/
const ROLE = 'URI:tidelock:server:' // in certificates of `tidelock cert new`, before the cluster

const now = () => performance.now() // no clock that somebody sets
const sleep = (ms, idle = false) => new Promise(resolve => { // the program may end while it is idle
  const timer = setTimeout(resolve, ms)
  if (idle) timer.unref()
})

/** A refusal. `code` is for programs, `message` for people; `details.value` comes from a recipe. */
class TidelockError extends Error {
  constructor (code, message, details) {
    super(message.startsWith(code) ? message : `${code}: ${message}`)
    this.name = 'TidelockError'
    this.code = code
    this.details = details || {}
  }
}

const isRetryable = e => AGAIN.includes(e.code) || ELSEWHERE.includes(e.code)
/** Whether a retry can succeed, on this server or on another. */
const isTemporary = e => isRetryable(e) && !e.details.persistent
const deleted = path => new TidelockError('no_node', `the grant ${path} was deleted`)
const released = path => new TidelockError('released', `this client released the grant ${path}`)

// --- MessagePack. Integers beyond 2^53 are BigInts, binary data are Buffers. ---

function sized (code, length) {
  const head = Buffer.alloc(5)
  head[0] = code
  head.writeUInt32BE(length, 1)
  return head
}

/** One value as MessagePack. */
function pack (value) {
  if (value === null || value === undefined) return Buffer.of(0xc0)
  if (typeof value === 'boolean') return Buffer.of(value ? 0xc3 : 0xc2)
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) {
    const number = Buffer.alloc(9, value < 0 ? 0xd3 : 0xcf)
    if (value < 0) number.writeBigInt64BE(BigInt(value), 1)
    else number.writeBigUInt64BE(BigInt(value), 1)
    return number
  }
  if (typeof value === 'number') {
    const number = Buffer.alloc(9, 0xcb)
    number.writeDoubleBE(value, 1)
    return number
  }
  if (typeof value === 'string') {
    const text = Buffer.from(value)
    return Buffer.concat([sized(0xdb, text.length), text])
  }
  if (value instanceof Uint8Array) return Buffer.concat([sized(0xc6, value.length), value])
  if (Array.isArray(value)) return Buffer.concat([sized(0xdd, value.length), ...value.map(pack)])
  const given = Object.entries(value).filter(([, v]) => v !== undefined)
  return Buffer.concat([sized(0xdf, given.length), ...given.flat().map(pack)])
}

const safe = number => Number.isSafeInteger(Number(number)) ? Number(number) : number
const NUMBERS = { // what follows the code, and its size
  0xca: ['readFloatBE', 4], 0xcb: ['readDoubleBE', 8], 0xcc: ['readUInt8', 1], 0xcd: ['readUInt16BE', 2],
  0xce: ['readUInt32BE', 4], 0xcf: ['readBigUInt64BE', 8], 0xd0: ['readInt8', 1], 0xd1: ['readInt16BE', 2],
  0xd2: ['readInt32BE', 4], 0xd3: ['readBigInt64BE', 8]
}
const SIZES = { // kind, and how many bytes hold its size
  0xc4: ['bin', 1], 0xc5: ['bin', 2], 0xc6: ['bin', 4], 0xd9: ['str', 1], 0xda: ['str', 2], 0xdb: ['str', 4],
  0xdc: ['array', 2], 0xdd: ['array', 4], 0xde: ['map', 2], 0xdf: ['map', 4]
}

/** [value, where it ends]; a RangeError when more bytes must come first. */
function unpack (data, at = 0) {
  const code = data.readUInt8(at++)
  if (code < 0x80 || code >= 0xe0) return [code < 0x80 ? code : code - 256, at]
  if (code === 0xc0) return [null, at]
  if (code === 0xc2 || code === 0xc3) return [code === 0xc3, at]
  if (NUMBERS[code]) {
    const [read, size] = NUMBERS[code]
    const number = data[read](at)
    return [typeof number === 'bigint' ? safe(number) : number, at + size]
  }
  let kind = code < 0x90 ? 'map' : code < 0xa0 ? 'array' : 'str'
  let size = code & (kind === 'str' ? 31 : 15)
  if (code >= 0xc0) {
    const [known, bytes] = SIZES[code]
    kind = known
    size = data.readUIntBE(at, bytes)
    at += bytes
  }
  if (kind === 'str' || kind === 'bin') {
    if (at + size > data.length) throw new RangeError('more is to come')
    const raw = data.subarray(at, at + size)
    return [kind === 'str' ? raw.toString() : Buffer.from(raw), at + size]
  }
  const values = []
  for (let i = 0; i < size * (kind === 'map' ? 2 : 1); i++) {
    const [value, end] = unpack(data, at)
    values.push(value)
    at = end
  }
  if (kind === 'array') return [values, at]
  return [Object.fromEntries(values.flatMap((v, i) => i % 2 ? [] : [[v, values[i + 1]]])), at]
}

function isTooDeep (value, levels) {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return false
  return Object.values(value).some(inner => levels === 0 || isTooDeep(inner, levels - 1))
}

/** Rejects a request that cannot be sent, which would otherwise be retried forever. */
function checkRequest (method, args, options) {
  const message = [0, 0, method, [...args, options]]
  if (isTooDeep(message, DEPTH_MAX)) {
    throw new TidelockError('bad_params', `the request is nested more than ${DEPTH_MAX} levels deep`)
  }
  let size
  try {
    size = pack(message).length
  } catch (e) {
    throw new TidelockError('bad_params', `the request cannot be encoded: ${e.message}`)
  }
  if (size > REQUEST_BYTES_MAX) throw new TidelockError('too_large', 'the request exceeds 1 MiB')
}

/** { cluster, servers, key, ca }: lines `name = value`, then the CA. */
function readAccess (file) {
  const text = file ? fs.readFileSync(file, 'utf8') : ''
  const [head] = text.split('-----BEGIN', 1)
  const lines = [...head.matchAll(/^[ \t]*(\w+)[ \t]*=[ \t]*(.*?)[ \t\r]*$/gm)]
  return { ...Object.fromEntries(lines.map(line => line.slice(1))), ca: text.slice(head.length) }
}

// --- one connection ---

class Link {
  /** `told` gets what the server says without being asked. */
  constructor (socket, told) {
    Object.assign(this, { socket, waiting: new Map(), msgid: 0, why: null, features: [] })
    this.lost = new Promise(resolve => { this.gone = resolve })
    let rest = Buffer.alloc(0)
    socket.on('error', e => this.close(this.farewell ?? e))
    socket.on('close', () => this.close(this.farewell ?? new Error('the server closed the connection')))
    socket.on('data', data => {
      rest = rest.length ? Buffer.concat([rest, data]) : data
      try {
        while (rest.length && !this.why) {
          const [[type, id, ...message], end] = unpack(rest)
          rest = rest.subarray(end)
          if (type === 2) told(this, id, message[0])
          else this.answered(id, ...message)
        }
      } catch (e) {
        if (!(e instanceof RangeError)) this.close(e) // else more is to come
      }
    })
  }

  /** Fails with a TidelockError when the server refuses, with another error when it is lost. */
  ask (method, args, options) {
    return new Promise((resolve, reject) => {
      if (this.why) throw this.why
      this.waiting.set(++this.msgid, { resolve, reject })
      this.socket.write(pack([0, this.msgid, method, options ? [...args, options] : args]))
    })
  }

  answered (msgid, error, result) {
    const { resolve, reject } = this.waiting.get(msgid)
    this.waiting.delete(msgid)
    if (error) reject(new TidelockError(error.name, error.message, error.details))
    else resolve(result)
  }

  close (why) {
    if (this.why) return
    this.why = why
    this.socket.destroy()
    for (const { reject } of this.waiting.values()) reject(why)
    this.gone()
  }
}

/** A write from its first copy to its final response, which the caller may not wait for. */
class Write {
  constructor (seq, method, args, options) {
    Object.assign(this, { seq, method, options, rejectedAt: Infinity, withdrawn: false })
    this.name = method === 'call' ? String(args[0]) : ''
    this.deadline = now() + (Number(options.timeout_ms) || Infinity)
    this.unsure = false // a copy without a response may still take effect
    this.abandoned = null // the rejection that ended the retries
    this.outcome = new Promise((resolve, reject) => Object.assign(this, { resolve, reject }))
  }

  shouldAbandon (error) {
    this.rejectedAt = Math.min(this.rejectedAt, now())
    if (this.abandoned || /\.(release|resign)$/.test(this.name)) return false
    if (this.method.startsWith('user.')) return false // these methods lack the option
    if (error.details.persistent || this.withdrawn || now() + 200 >= this.deadline) return true
    return this.name !== 'election.campaign' && now() - this.rejectedAt >= RETRY_MS[error.code]
  }

  /** Records a copy that failed. Returns true if the write is abandoned from now on. */
  failed (link, error) {
    if (!RETRY_MS[error.code]) {
      this.unsure = true
    } else if (link.features.includes('abandon') && this.shouldAbandon(error)) {
      this.abandoned = error
      // After a lost copy, only the final response shows what happened. The delay lets the
      // abandoning copy precede the caller's next write.
      if (!this.unsure) setImmediate(this.reject, error)
      return true
    }
    return false
  }
}

// --- what programs use ---

/**
 * What a watch tells: { kind, path, data, zxid }. Its kinds are `node` (stands there already), `ready`
 * (those were all), `created`, `changed`, `deleted`, and `lagged`: forget what you know of it, all nodes
 * are told anew. Iterate over it with `for await`.
 */
class Watch {
  constructor (path, close) {
    // Everything up to the zxid `since` was told; 0: not even all that stands there.
    Object.assign(this, { path, close, since: 0, live: false, queue: [], over: null, wake () {} })
  }

  put (event) {
    this.queue.push(event)
    this.wake()
  }

  end (error) {
    this.over ||= error
    this.wake()
  }

  /** The next event; undefined when none comes in so many milliseconds. */
  async next (ms) {
    let timer
    const late = new Promise(resolve => { if (ms !== undefined) timer = setTimeout(resolve, ms, true) })
    while (!this.queue.length && !this.over) {
      if (await Promise.race([late, new Promise(resolve => { this.wake = resolve })])) break
    }
    clearTimeout(timer)
    if (!this.queue.length && this.over) throw this.over
    return this.queue.shift()
  }

  async * [Symbol.asyncIterator] () {
    try {
      while (true) yield await this.next()
    } finally {
      this.close()
    }
  }
}

/**
 * What this client holds: a lock, or the lead. As the `guard` of a write it makes sure that nobody
 * else has got it since. Its `token` is higher than that of any holder before.
 *
 * `signal` is aborted when the grant ends. The code of its reason is `no_node` if the grant's node was
 * deleted, `session_expired`, or `released` if this client released it or was closed.
 */
class Grant {
  constructor (client, { path, token }, back) {
    const controller = new AbortController()
    Object.assign(this, { client, path, token, back, signal: controller.signal })
    client._hold(this, controller)
  }

  /** False once it is released or lost, or the session may be over by this machine's clock. */
  get held () { return !this.signal.aborted && now() < this.client.until }

  /** Gives it back. When the session is over it is free by itself. */
  async release () {
    this.client._drop(this, released(this.path)) // before another client can acquire it
    try {
      await this.client.call(this.back, { path: this.path, token: this.token })
    } catch (e) {
      if (!this.client.over) throw e
    }
  }
}

class Client {
  /**
   * Opens a session.
   * @param {object} [options]
   *   servers  'host:port,host:port'; one is enough. Else $TIDELOCK_SERVERS
   *   access   an access file, or one with the CA alone: encrypts. Else $TIDELOCK_ACCESS, $TIDELOCK_TLS
   *   cluster  its name: another one is refused
   *   session  ms after which others get what this client held when it is gone: 10000
   *   timeout  ms to wait for a first server: 10000
   * @returns {Promise<Client>}
   */
  static async connect (options = {}) {
    const client = new Client(options)
    const late = () => client._end(new TidelockError('unreachable', client.trouble))
    const timer = setTimeout(late, options.timeout ?? 10000)
    client._live()
    await client._linked().finally(() => clearTimeout(timer))
    client._keep()
    return client
  }

  constructor (options) {
    const { TIDELOCK_ACCESS, TIDELOCK_TLS, TIDELOCK_SERVERS } = process.env
    const file = options.access || TIDELOCK_ACCESS || TIDELOCK_TLS
    const known = readAccess(file)
    const servers = options.servers || known.servers || TIDELOCK_SERVERS
    if (!servers) throw new TidelockError('config', 'no servers are named: set TIDELOCK_SERVERS')
    if (file && !known.ca) {
      throw new TidelockError('config', `${file} is no access file: it holds no certificate of a CA`)
    }
    this.given = servers.split(/[\s,]+/).filter(Boolean)
    const wrong = this.given.find(address => !ADDRESS.test(address) || ADDRESS.exec(address)[2] > 65535)
    if (wrong) throw new TidelockError('config', `'${wrong}' is no address: write host:port`)
    this.learnt = [] // from the servers themselves
    this.cluster = options.cluster // its name in `hello`; that in certificates may be another one
    this.role = known.cluster
    this.access = file
    this.ca = known.ca
    this.timeout = options.session ?? 10000
    this.until = 0 // the session lives at least so long
    this.seq = 0
    this.open = new Set() // the numbers of writes without an answer, lowest first
    this.answered = 0 // the highest seq with a result
    this.unacked = 0 // bytes of results
    this.grants = new Map() // those still held, with their AbortControllers
    this.watches = new Map() // by their numbers
    this.numbers = 0
    this.link = null // once the session is attached there
    this.over = null // the error that ended the client
    this.trouble = 'no server was tried'
    this._changed()
  }

  /** { data, version, token, stat }, with all that was written before; `no_node` if there is none. */
  async get (path) {
    const { data, stat } = await this.read('get', [path])
    return { data, version: stat.version, token: stat.czxid, stat }
  }

  /** The names below a node, in order. */
  async children (path) {
    for (let names = [], after; ; after = names.at(-1)) {
      const page = await this.read('children', [path], { after })
      names = names.concat(page.children)
      if (!page.more) return names
    }
  }

  /**
   * Creates a node and returns its path. Options: guard, parents, ephemeral (it goes with the
   * session), sequential (a number is put behind the path), container, ttl_ms.
   */
  async create (path, data, options) { return (await this.write('create', [path, data], options)).path }

  /** Replaces a node's data and returns its version. Options: guard; version, which it must have. */
  async set (path, data, options) { return (await this.write('set', [path, data], options)).stat.version }

  /** Deletes a node without children. Options: guard, version. */
  async delete (path, options) { await this.write('delete', [path], options) }

  /**
   * Runs a recipe's function as one transaction. It may wait: options are wait, for so many ms at
   * most, and signal, an AbortSignal that withdraws it.
   */
  async call (name, args, { wait, signal, ...options } = {}, back = null) {
    signal?.throwIfAborted()
    if (wait !== undefined) options.timeout_ms = Math.max(1, Math.ceil(wait))
    const write = this._write('call', [name, args], options)
    const answer = write.outcome
    if (!signal) return (await answer).value
    return new Promise((resolve, reject) => {
      const withdraw = () => {
        reject(signal.reason)
        write.withdrawn = true
        this._cancel(write)
        answer.then(late => back && this.call(back, late.value)).catch(() => {})
      }
      signal.addEventListener('abort', withdraw, { once: true })
      answer.finally(() => signal.removeEventListener('abort', withdraw)).then(r => resolve(r.value), reject)
    })
  }

  /** Waits for the lock. Options as of `call`. */
  async lock (path, options) {
    const back = 'lock.release'
    return new Grant(this, await this.call('lock.acquire', { path }, options, back), back)
  }

  /** Runs the function while it holds the lock. */
  async withLock (path, work, options) {
    const lock = await this.lock(path, options)
    try {
      return await work(lock)
    } finally {
      await lock.release()
    }
  }

  /** Stands for election and waits to lead. Others see `value`, such as an address. */
  async lead (path, value, options) {
    const back = 'election.resign'
    return new Grant(this, await this.call('election.campaign', { path, value }, options, back), back)
  }

  /** The value of who leads now, and of each who leads later; undefined while nobody does. */
  async * leaders (path) {
    for (let after; ;) {
      const seen = await this.call('election.observe', { path, after })
      yield seen?.value
      after = seen?.after ?? 0
    }
  }

  /** What stands there, then each change; with `recursive` of all nodes below it, too. */
  watch (path, { recursive = false } = {}) {
    const number = ++this.numbers
    const watch = new Watch(path, () => {
      watch.end(new TidelockError('closed', 'this watch was closed'))
      if (this.watches.delete(number)) this.read('unwatch', [number]).catch(() => {})
    })
    this.watches.set(number, watch)
    this._follow(number, watch, recursive)
    return watch
  }

  /** Asks any method that changes nothing: stat, tree, query, ... */
  async read (method, args, options) {
    checkRequest(method, args, options)
    return this._ask(method, args, () => options)
  }

  /** Asks any method that takes a session: multi, touch, delete_tree, copy, ... */
  async write (method, args, options) { return this._write(method, args, options).outcome }

  /** Ends the session: what it held is free at once. */
  async close () {
    this.closing = true
    for (const grant of this.grants.keys()) this._drop(grant, released(grant.path))
    const closed = this.read('session.close', [this.id]).catch(() => {})
    await Promise.race([closed, sleep(3000, true)]) // else it expires by itself
    this._end(new TidelockError('closed', 'this client was closed'))
  }

  // --- requests and watches go from connection to connection ---

  /** Asks until there is an answer. A write is done once all the same: its `seq` stays. */
  async _ask (method, args, options, write) {
    while (true) {
      const link = await this._linked()
      if (NEEDS[method] && !link.features.includes(NEEDS[method])) return null
      try {
        const answer = link.ask(method, args, options(link))
        if (write?.withdrawn) this._cancel(write)
        return await answer
      } catch (e) {
        const lost = !(e instanceof TidelockError)
        const insists = isRetryable(e) && (write || UPKEEP.includes(method))
        if (!lost && !insists && !isTemporary(e)) throw e
        if (write?.failed(link, e) || lost) continue
        if (AGAIN.includes(e.code) || !isTemporary(e)) await sleep(e.details.retry_ms || 20 + Math.random() * 180)
        else link.close(new Error(e.message)) // the other requests were not rejected
      }
    }
  }

  _write (method, args, { guard, ...options } = {}) {
    if (guard) options.guard = [[guard.path, guard.token]]
    checkRequest(method, args, options)
    const write = new Write(++this.seq, method, args, options)
    this.open.add(write.seq)
    this._ask(method, args, link => this._numbered(write, link), write).then(result => {
      this._done(write.seq, result)
      write.resolve(result)
    }, e => {
      this._done(write.seq, e.details)
      if (e.code === 'session_expired') this._end(e)
      write.reject((['cancelled', 'guard_failed'].includes(e.code) && write.abandoned) || e)
    })
    return write
  }

  /** The options of the write's next copy. */
  _numbered (write, link) {
    const [lowest] = this.open // all answers below it have come
    if (lowest > this.answered) this.unacked = 0
    const options = { ...write.options, session: this.id, seq: write.seq, ack: lowest - 1 }
    if (!write.abandoned) return options
    if (link.features.includes('abandon')) return { ...options, abandon: true }
    // On an older server, a guard that cannot hold has the same effect.
    return { ...options, guard: [['/', 2n ** 63n - 1n]] }
  }

  /** Follows each copy of a withdrawn call: a server ignores a cancellation that is early. */
  _cancel (write) { this.read('call.cancel', [this.id, write.seq]).catch(() => {}) }

  _done (seq, result) {
    this.open.delete(seq)
    this.answered = Math.max(this.answered, seq)
    this.unacked += RESULT_OVERHEAD_BYTES + pack(result).length
    if (this.unacked >= ACK_NOW_BYTES) this._acknowledge()
    // The next write usually makes a separate request unnecessary.
    if (this.unacked >= ACK_SOON_BYTES) this.ackTimer ||= setTimeout(() => this._acknowledge(), 100).unref()
  }

  /** Lets the servers drop the results that follow a waiting call or the last write. */
  _acknowledge () {
    clearTimeout(this.ackTimer)
    this.ackTimer = null
    if (this.unacked < ACK_SOON_BYTES) return
    this.unacked = 0
    const waiting = [...this.open].filter(seq => seq < this.answered)
    const through = waiting.length > ACK_EXCEPT_MAX ? waiting[ACK_EXCEPT_MAX] - 1 : this.answered
    this.read('session.ack', [this.id, through, waiting.slice(0, ACK_EXCEPT_MAX)]).catch(() => {})
  }

  _hold (grant, controller) {
    if (now() >= this.until) this._expire() // the process was paused after the response arrived
    if (this.over) throw this.over
    this.grants.set(grant, controller)
    this._check(grant)
  }

  /** Checks that the node exists, and subscribes this connection to its deletion. */
  _check (grant) {
    this.read('grant.watch', [this.id, grant.path, grant.token]).then(state => {
      if (state && !state.held) this._drop(grant, deleted(grant.path))
    }, e => this._drop(grant, e))
  }

  _drop (grant, reason) {
    const controller = this.grants.get(grant)
    this.grants.delete(grant)
    controller?.abort(reason)
  }

  async _follow (number, watch, recursive) {
    while (!watch.over) {
      if (watch.told && !watch.since) watch.put({ kind: 'lagged', path: watch.path, data: null, zxid: 0 })
      try {
        await this._ask('watch', [watch.path, number], () => // behind what was told, or from the beginning
          ({ value: true, recursive, ...(watch.since ? { since: watch.since } : { snapshot: true }) }))
        watch.live = true
        await this.link.lost
      } catch (e) {
        if (e.code === 'lagged') watch.since = 0
        else watch.end(e)
      }
      watch.live = false
    }
  }

  /** What a server says without being asked; what a later one may add is passed over. */
  _told (link, what, params) {
    if (what === 'session_ended' && params[0] === this.id && !this.closing) {
      this._end(new TidelockError('session_expired', 'the server ended the session'))
    }
    if (what === 'ephemeral_deleted' && params[0] === this.id) {
      const [, path, token, byOwner] = params
      for (const grant of this.grants.keys()) {
        if (grant.token === token && grant.path === path) this._drop(grant, byOwner ? released(path) : deleted(path))
      }
    }
    const [zxid, told, nodes, more] = params
    if (what === 'members') this._learn(zxid)
    if (what === 'closing') link.farewell = new Error(params[0]) // the error for `hello` may still follow
    if (what === 'lagged') link.close(new Error('this client was too slow')) // watches go on elsewhere
    if (what === 'nodes' && this.watches.has(told)) {
      const watch = this.watches.get(told)
      for (const [path, changed, data] of nodes) watch.put({ kind: 'node', path, data, zxid: changed })
      watch.told = true
      if (!more) {
        watch.put({ kind: 'ready', path: watch.path, data: null, zxid })
        watch.since = zxid
      }
    }
    if (what === 'events') {
      for (const [numbers, kind, path, data] of told) {
        if (!['created', 'changed', 'deleted'].includes(kind)) continue
        for (const watch of [numbers].flat().map(number => this.watches.get(number))) {
          watch?.put({ kind, path, data, zxid })
          if (watch?.since) watch.since = zxid
        }
      }
    }
    if (what === 'events' || what === 'progress') { // so much was told to all that are armed
      for (const watch of this.watches.values()) if (watch.live && watch.since) watch.since = zxid
    }
  }

  // --- the session and its connections ---

  /** The connection, as soon as there is one. */
  async _linked () {
    while (!this.over && (!this.link || this.link.why)) await this.change
    if (this.over) throw this.over
    return this.link
  }

  _changed () {
    const wake = this.wake
    this.change = new Promise(resolve => { this.wake = resolve })
    wake?.()
  }

  /** Makes one connection after the other until the client is over. */
  async _live () {
    for (let turn = Math.floor(Math.random() * 1000); !this.over; turn++) {
      const servers = [...new Set([...this.given, ...this.learnt])]
      const address = servers[turn % servers.length]
      const link = this.newest = new Link(this._dial(address), (...said) => this._told(...said))
      const late = () => link.close(new Error('no answer came in time'))
      // A session leaves time for others; a refusal of the key takes a second.
      const limit = setTimeout(late, this.id ? this.timeout / 6 + 200 : 3000)
      try {
        await this._greet(link)
        clearTimeout(limit)
        this.link = link
        this._changed()
        for (const grant of this.grants.keys()) this._check(grant)
        await link.lost
      } catch (e) {
        clearTimeout(limit)
        link.close(e)
        // What is refused before there is a session would be refused for ever, as a bad certificate is.
        const refused = e instanceof TidelockError && !isTemporary(e)
        if (!this.id && refused) this._end(e)
        if (!this.id && /^[A-Z]+_/.test(e.code)) this._end(new TidelockError('unreachable', e.message))
      }
      this.trouble = `${address}: ${link.why.message}`
      await sleep(20 + Math.random() * 180, true)
    }
  }

  _dial (address) {
    if (address.startsWith('unix:')) return net.connect(address.slice(5))
    const [, host, port] = ADDRESS.exec(address)
    const where = { host: host.replace(/[[\]]/g, ''), port: port || 7400, noDelay: true }
    if (!this.ca) return net.connect(where)
    const checkServerIdentity = (name, { subjectaltname: names = '' }) => { // the CA vouches for it already
      const roles = names.split(', ').filter(name => name.startsWith(ROLE))
      if (!roles.length) return tls.checkServerIdentity(name, { subjectaltname: names }) // of another issuer
      if (this.role && !roles.includes(ROLE + this.role)) {
        return new TidelockError('wrong_cluster', `its certificate is for ${roles}`)
      }
    }
    return tls.connect({ ...where, ca: this.ca, minVersion: 'TLSv1.3', checkServerIdentity })
  }

  /** Says hello, and opens the session or attaches it. */
  async _greet (link) {
    // It may be another one by now; never in the clear.
    const key = link.socket.encrypted ? readAccess(this.access).key : undefined
    const hello = await link.ask('hello', [2], { members: true, cluster: this.cluster, key })
    this.cluster = hello.cluster // from now on this one and no other
    link.features = hello.features ?? []
    this._learn(hello.members)
    const sent = now()
    if (this.id) {
      await link.ask('session.attach', [this.id, this.secret]).catch(e => {
        if (['session_expired', 'bad_secret'].includes(e.code)) this._end(e)
        throw e
      })
    } else {
      const made = await link.ask('session.open', [], { timeout_ms: this.timeout })
      Object.assign(this, { id: made.id, secret: made.secret, timeout: made.timeout_ms })
    }
    this._renewed(sent)
  }

  _learn (members) {
    this.learnt = members.map(m => m.client).filter(a => a && !/^(0\.0\.0\.0|\[::\]):/.test(a))
  }

  /** Renews the session after each third of its time, and leaves a server that is silent until half of it. */
  async _keep () {
    while (!this.over) {
      await sleep(this.timeout / 3, true)
      const silent = setTimeout(() => this.link.close(new Error('the server fell silent')), this.timeout / 6)
      const sent = now()
      await this.read('session.renew', [this.id]).then(() => this._renewed(sent), e => this._end(e))
      clearTimeout(silent)
    }
  }

  /** The session lives for its time from when that was sent, and by our own clock no longer. */
  _renewed (sent) {
    clearTimeout(this.deadline)
    this.until = Math.max(this.until, sent + this.timeout)
    this.deadline = setTimeout(() => this._expire(), this.until - now())
  }

  _expire () { this._end(new TidelockError('session_expired', `no server was reached: ${this.trouble}`)) }

  /** Nothing comes after this. */
  _end (error) {
    if (this.over) return
    this.over = error
    clearTimeout(this.deadline)
    this.newest?.close(error)
    for (const watch of this.watches.values()) watch.end(error)
    for (const grant of this.grants.keys()) this._drop(grant, error)
    this._changed()
  }
}

module.exports = { Client, Grant, TidelockError, Watch, pack, unpack }
