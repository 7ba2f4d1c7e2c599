/**
 * Requests. A request is settled when its caller has an outcome, and finished when the servers need no further
 * copy of it. A write that was sent must be finished even after its caller has left, because the servers process
 * the writes of a session in sequence.
 */
'use strict'

const { encodeTrusted, wireNumber } = require('./encode')
const { now } = require('./time')

const RETRY_LIMIT_MS = { busy: 10000, disk_full: 5000 }
/** After this long without a rejection, a call has been waiting, and its retry period restarts. */
const REJECTION_GAP_MS = 10000
const SERVER_WAIT_MAX_MS = 86400000 // a longer wait is ended by the local timer

class Request {
  /** The position among the client's requests. */
  order = 0
  /** The link on which a copy awaits its response. */
  link = null
  settled = false
  /** Whether the request is retried even after a persistent rejection. */
  insists = false
  /** Whether the server may keep the request for a long time. */
  mayWait = false
  /** Whether the caller has set a time limit, possibly an infinite one. */
  hasLimit = false
  /** Whether a finite time limit is running. */
  isUrgent = false
  /** The method and its arguments, for error messages. */
  method = ''
  args = null
  /** @type {import('./prefix').Prefix | null} */
  prefix = null
  /** @type {((result: any) => void) | undefined} Reverses a result that arrives after the caller has left. */
  undo = undefined
  /** @type {(result: any) => void} Is called synchronously, before any later message is handled. */
  resolve = undefined
  /** @type {(error: any) => void} */
  reject = undefined
  #cleanups = null

  /** @param {Buffer | (() => Buffer)} body a function if the copies differ */
  constructor (body) { this.body = body }

  /** @returns {Uint8Array | null} the end of the next copy */
  tail () { return null }

  /** The method or recipe function, and its path. */
  get subject () { return { operation: this.#isRecipe ? String(this.args[0]) : this.method, path: this.paths.join(', ') } }

  /** The paths that the request names, as the application sees them. */
  get paths () {
    const [first, second] = this.args ?? []
    const paths = [this.#isRecipe ? second?.path ?? second?.paths : first].flat()
    if (!paths.every(path => typeof path === 'string' && path.startsWith('/'))) return []
    return paths.map(path => this.prefix?.strip(path) ?? path)
  }

  get #isRecipe () { return this.method === 'call' || this.method === 'query' }

  onSettled (cleanup) { (this.#cleanups ??= []).push(cleanup) }

  succeed (result) {
    if (this.#settle()) this.resolve(result)
    else this.undo?.(result)
  }

  fail (error) {
    if (this.#settle()) this.reject(error)
  }

  #settle () {
    if (this.settled) return false
    this.settled = true
    this.#cleanups?.forEach(cleanup => cleanup())
    return true
  }
}

/** A request that the session makes idempotent. */
class Write extends Request {
  /** @type {import('./session').Session | null} */
  session = null
  /** Is assigned when the first copy is sent, so that a write that is cancelled earlier leaves no gap. */
  seq = 0
  /** Whether a copy without a final response may still take effect. */
  unsure = false
  /** Whether the caller has cancelled the write or has run out of time. */
  withdrawn = false
  /** The rejection that ended the retries. */
  abandonedFor = null
  /** Whether the result is a grant, which is worthless after the session's deadline. */
  acquires = false
  /** Whether only a persistent rejection ends the retries. */
  patient = false
  /** When a waiting call stops waiting. */
  waitUntil = Infinity
  /** Calls with the same key wait for the same thing. */
  waitKey = undefined
  /** Whether the write gives something back, which a closing client still does. */
  isCleanup = false
  /** Whether deleting the grant's nodes replaces this release on a full disk. */
  hasFallback = false
  /** Whether the application has given neither a guard nor the opt-out. */
  isBare = false
  /** The grants whose loss fails the write, and those that the caller keeps while it waits. See fence.js. */
  fence = undefined
  holding = undefined
  /** @type {Promise<unknown> | undefined} Holds back this write and all later ones. */
  awaited = undefined
  /** Its operations, if they can create or delete a node. */
  changes = undefined
  /** The node of a shared grant. */
  member = undefined
  /** @type {(() => void) | undefined} Is called when no further response will arrive. */
  finished = undefined
  #rejectedAt = Infinity
  #lastRejectedAt = -Infinity

  constructor (method, { body, options }) {
    super(body)
    this.method = method
    this.options = options
  }

  get maybeDone () { return this.unsure || (this.link !== null && !this.abandonedFor) }

  tail () {
    this.seq ||= this.session.begin()
    const { session } = this
    const options = Object.assign({}, this.options)
    options.session = wireNumber(session.id)
    options.seq = wireNumber(this.seq)
    options.ack = wireNumber(session.ack())
    const waitMs = this.waitUntil < Infinity ? Math.max(1, Math.ceil(this.waitUntil - now())) : Infinity
    if (waitMs <= SERVER_WAIT_MAX_MS) options.timeout_ms = waitMs
    if ((this.abandonedFor || this.withdrawn) && this.#canAbandon) options.abandon = true
    return encodeTrusted(options)
  }

  /**
   * Records a retryable error, and returns true if the write is abandoned from now on.
   * @param {boolean} overCallLimit whether the session has more waiting calls than a server accepts
   */
  rejected (error, overCallLimit) {
    if (!(error.code in RETRY_LIMIT_MS)) {
      this.unsure = true
      return false
    }
    if (this.hasFallback && error.code === 'disk_full' && error.details.persistent) this.insists = false
    const time = now()
    if (time - this.#lastRejectedAt >= REJECTION_GAP_MS) this.#rejectedAt = time
    this.#lastRejectedAt = time
    if (this.abandonedFor || !this.#canAbandon || !this.#shouldAbandon(error, overCallLimit)) return false
    this.abandonedFor = error
    return true
  }

  get #canAbandon () { return !this.insists && !this.method.startsWith('user.') } // those lack the option

  #shouldAbandon (error, overCallLimit) {
    if (error.details.persistent || this.withdrawn || now() + 200 >= this.waitUntil) return true
    if (this.patient || (overCallLimit && this.mayWait && error.code === 'busy')) return false
    return now() - this.#rejectedAt >= RETRY_LIMIT_MS[error.code]
  }
}

module.exports = { Request, Write }
