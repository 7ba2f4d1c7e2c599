/** Watches as applications use them: a stream of events, and a stream of wake-ups for followers. */
'use strict'

const { createError } = require('./errors')
const { Fifo } = require('./fifo')
const { Loop } = require('./loop')
const { isWellFormed } = require('./prefix')
const { dispose } = require('./symbols')
const { after, checkSignal, duration, onAbort } = require('./time')
const { encodeBody } = require('./encode')

const BUFFER_BYTES_MAX = 64 << 20
const EVENT_OVERHEAD_BYTES = 256

const sizeOf = event => EVENT_OVERHEAD_BYTES + (event.data?.length ?? 0)

/** Checks the path in the caller, because a registration is encoded only when it is sent. */
function checkPath (path) {
  if (typeof path !== 'string' || path.length > 1024) {
    throw createError('bad_path', 'the path must be a string of at most 1024 bytes')
  }
  encodeBody('watch', [path])
}

/** For an object that would otherwise learn of the mistake only in the background. */
function checkWellFormed (path) {
  checkPath(path)
  if (!isWellFormed(path)) {
    throw createError('bad_path', 'the path must start with a slash. It must not contain control characters, ' +
      'empty components, or the components "." and ".."')
  }
}

class Watch {
  #prefix
  #subscriptions
  #subscription
  #signal
  #unsubscribe = null
  #events = new Fifo()
  #bufferedBytes = 0
  #isPaused = false
  #readers = new Set()
  #since = 0 // all events up to this zxid were received; 0 until a snapshot is complete
  #hasState = false // whether a new snapshot would replace events that were already delivered
  #ended = null

  /** @param {import('./core').Core} core */
  constructor (core, path, { recursive = false, signal = undefined } = {}) {
    this.path = path
    this.#prefix = core.prefix
    this.#signal = signal
    this.#subscriptions = core.subscriptions
    this.#subscription = this.#subscribe(Boolean(recursive))
    try {
      checkPath(path)
      this.#subscription.path = core.prefix.add(path)
      checkSignal(signal)
    } catch (error) {
      this.#end(error)
      return
    }
    this.#unsubscribe = onAbort(signal, reason => this.#end(reason))
    this.#subscriptions.add(this.#subscription)
  }

  close = () => this.#end(createError('closed', 'the watch was closed'));

  [dispose] () { this.close() }

  async next (limits) {
    const { timeout, signal } = typeof limits === 'object' && limits !== null ? limits : { timeout: limits, signal: null }
    checkSignal(signal)
    if (this.#events.length > 0) return this.#take()
    if (this.#ended) throw this.#ended.error
    const ms = duration('timeout', timeout)
    return new Promise((resolve, reject) => {
      const finish = settle => value => {
        this.#readers.delete(reader)
        cleanups.forEach(cleanup => cleanup())
        settle(value)
      }
      const reader = { resolve: finish(resolve), reject: finish(reject) }
      const cleanups = [onAbort(signal, reader.reject)]
      if (ms < Infinity) cleanups.push(after(ms, reader.resolve))
      this.#readers.add(reader)
    })
  }

  async * [Symbol.asyncIterator] () {
    try {
      while (!this.#signal?.aborted) yield await this.next()
    } catch (error) {
      if (!this.#signal?.aborted) throw error
    } finally {
      this.close()
    }
  }

  /** @returns {import('./subscriptions').Subscription} */
  #subscribe (recursive) {
    const advance = zxid => { this.#since &&= Math.max(this.#since, zxid) }
    return {
      path: this.path,
      options: () => ({ value: true, recursive, ...this.#startingPoint() }),
      page: (nodes, zxid, more) => this.#page(nodes, zxid, more),
      event: (kind, path, data, zxid) => {
        this.#put({ kind, path: this.#prefix.strip(path), data, zxid })
        advance(zxid)
      },
      delivered: () => this.#limitBuffer(),
      interrupted: advance,
      lagged: () => { this.#since = 0 },
      end: error => this.#end(error)
    }
  }

  #startingPoint () {
    if (this.#since) return { since: this.#since }
    if (this.#hasState) this.#put({ kind: 'lagged', path: this.path, data: null, zxid: 0 })
    this.#hasState = false
    return { snapshot: true }
  }

  #page (nodes, zxid, more) {
    for (const [path, changed, data] of nodes) this.#put({ kind: 'node', path: this.#prefix.strip(path), data, zxid: changed })
    if (more) return
    this.#put({ kind: 'ready', path: this.path, data: null, zxid })
    this.#since = zxid
  }

  /** Leaves further events on the servers until the application has caught up. A snapshot cannot be resumed. */
  #limitBuffer () {
    if (this.#bufferedBytes < BUFFER_BYTES_MAX || !this.#since || this.#ended) return
    this.#isPaused = true
    this.#subscriptions.pause(this.#subscription)
  }

  #put (event) {
    this.#hasState = true
    const [reader] = this.#readers
    if (reader) return reader.resolve(event)
    this.#events.push(event)
    this.#bufferedBytes += sizeOf(event)
  }

  #take () {
    const event = this.#events.shift()
    this.#bufferedBytes -= sizeOf(event)
    if (this.#isPaused && !this.#ended && this.#bufferedBytes < BUFFER_BYTES_MAX / 2) {
      this.#isPaused = false
      this.#subscriptions.add(this.#subscription)
    }
    return event
  }

  #end (error) {
    if (this.#ended) return
    this.#ended = { error }
    this.#unsubscribe?.()
    this.#subscriptions.remove(this.#subscription)
    for (const reader of this.#readers) reader.reject(error)
  }
}

/**
 * Runs `read` at the start and after the node may have changed, and yields what it yields. Changes during one
 * run cause one further run. Ends without an error when the signal is aborted.
 * @template T
 * @param {import('./core').Core} core
 * @param {string} path
 * @param {{ below?: string, recursive?: boolean, signal?: AbortSignal, notice?: Function }} options `below` extends
 *   the path to the watched one, and `notice` gets the watch's events
 * @param {(limits: object) => AsyncIterable<T>} read
 */
async function * follow (core, path, { below = '', recursive = false, signal, notice = undefined }, read) {
  if (signal?.aborted) return
  checkSignal(signal)
  checkPath(path)
  const loop = new Loop(core, 'follower', path)
  let isStale = false
  let failure = null
  let wake = null
  const changed = () => {
    isStale = true
    wake?.()
  }
  const end = error => {
    failure = error
    changed()
  }
  const event = (kind, changedPath, _data, zxid) => {
    notice?.(kind, changedPath, zxid)
    changed()
  }
  const subscription = { path: path + below, loop, options: () => ({ recursive }), armed: changed, event, end }
  const unsubscribe = onAbort(signal, () => {
    loop.end()
    core.subscriptions.remove(subscription)
    changed()
  })
  core.subscriptions.add(subscription)
  try {
    while (!signal?.aborted) {
      if (!isStale) await new Promise(resolve => { wake = resolve })
      if (failure) throw failure
      isStale = false
      try {
        yield * read({ signal, timeout: Infinity })
        if (loop.status.state === 'retrying' && core.link) loop.activate()
      } catch (error) {
        if (signal?.aborted || !loop.survives(error)) throw error
        isStale = true
        await loop.backOff(error.operation, error, signal)
      }
    }
  } catch (error) {
    if (!signal?.aborted) throw error
  } finally {
    loop.end()
    unsubscribe()
    core.subscriptions.remove(subscription)
  }
}

module.exports = { checkPath, checkWellFormed, Watch, follow }
