/**
 * The client's ordered queue of requests, which outlives connections.
 *
 * Invariants:
 *   1. On every link, requests are first sent in the order of their submission, and so writes in the order of `seq`.
 *   2. A cancellation follows each copy of a withdrawn call, because a server ignores an early one.
 *   3. Only a window of requests is in flight. A server stops reading from a connection with too many requests,
 *      and a renewal behind them would be late.
 */
'use strict'

const { TidelockError, endsSession, isRetryable, isTemporary, needsOtherServer } = require('./errors')
const { Fifo } = require('./fifo')
const { Write } = require('./request')
const { after, retryDelay } = require('./time')

const WINDOW = 2048
const BYTES_PER_WINDOW_SLOT = 2048
const CALL_LIMIT_RETRY_MS = 1000

class Dispatcher {
  #owner
  #link = null
  #unfinished = new Set()
  #unsent = new Fifo()
  #delayed = new Set()
  #cancelRetry = null
  #submitted = 0
  #load = 0
  #waitingCopies = new Set() // copies of calls that still occupy the window
  #isProbing = false

  /** @param {import('./core').Core} owner */
  constructor (owner) { this.#owner = owner }

  get size () { return this.#unfinished.size }

  filter (matches) { return [...this.#unfinished].filter(matches) }

  submit (request) {
    request.order = ++this.#submitted
    this.#unfinished.add(request)
    this.#unsent.push(request)
    if (this.#link) this.#pump()
    else this.#owner.stalled(request)
  }

  /** Stops a request whose caller has left, as far as that is still possible. */
  withdraw (request) {
    if (request instanceof Write && request.insists) return
    if (!(request instanceof Write) || request.seq === 0) return void this.#finish(request)
    request.withdrawn = true
    if (request.link) this.#cancel(request)
  }

  /** Finishes the matching requests, and fails each with the error that `errorOf` returns for it. */
  failAll (matches, errorOf) {
    for (const request of this.filter(matches)) {
      this.#finish(request)
      request.fail(errorOf(request))
    }
  }

  connected (link) {
    this.#link = link
    this.#pump()
  }

  disconnected () {
    this.#link = null
    this.#load = 0
    this.#isProbing = false
    this.#waitingCopies.clear()
    this.#delayed.clear()
    this.#cancelRetry?.()
    this.#cancelRetry = null
    this.#unsent = new Fifo([...this.#unfinished])
    for (const request of this.#unfinished) {
      if (request.link && request instanceof Write && !request.abandonedFor) request.unsure = true
      request.link = null
      this.#owner.stalled(request)
    }
  }

  #finish (request) {
    if (this.#delayed.size > 0) this.#delayed.delete(request)
    if (request.finished) Promise.resolve().then(request.finished) // after the result has been handled
    return this.#unfinished.delete(request)
  }

  #pump () {
    while (this.#link && this.#unsent.length > 0) {
      if (this.#load >= WINDOW) return this.#probe()
      const request = this.#unsent.shift()
      if (this.#unfinished.has(request)) this.#transmit(request)
    }
  }

  /** A call may wait for hours. It leaves the window when a ping shows that the server has read it. */
  #probe () {
    if (this.#isProbing || this.#waitingCopies.size === 0) return
    this.#isProbing = true
    const link = this.#link
    const copies = [...this.#waitingCopies]
    link.insist('ping').catch(() => {}).then(() => {
      if (link !== this.#link) return
      this.#isProbing = false
      copies.forEach(copy => this.#leaveWindow(copy))
      this.#pump()
    })
  }

  #leaveWindow (copy) {
    this.#load -= copy.slots
    copy.slots = 0
    this.#waitingCopies.delete(copy)
  }

  #transmit (request) {
    const link = request.link = this.#link
    const body = typeof request.body === 'function' ? request.body() : request.body
    const copy = { slots: Math.ceil(body.length / BYTES_PER_WINDOW_SLOT) }
    this.#load += copy.slots
    if (request.mayWait) this.#waitingCopies.add(copy)
    const written = link.written + body.length
    link.send(body, request.tail(), (error, result, size) => {
      if (link !== this.#link) return
      link.confirm(written)
      this.#leaveWindow(copy)
      this.#answered(request, error, result, size)
      this.#pump()
    })
    if (request.withdrawn) this.#cancel(request)
  }

  #cancel (write) {
    if (write.method === 'call') write.link.post('call.cancel', write.session.id, write.seq)
  }

  #answered (request, error, result, size) {
    const isWrite = request instanceof Write
    if (isWrite && error && endsSession(error)) request.session.end(error.message)
    if (isWrite && request.acquires) request.session.checkDeadline()
    request.link = null
    if (!this.#unfinished.has(request)) return void (!error && !isWrite && request.succeed(result))
    if (error instanceof TidelockError && (isWrite || request.insists ? isRetryable(error) : isTemporary(error))) {
      return this.#retry(request, error)
    }
    this.#finish(request)
    if (isWrite) request.session.finish(request, size)
    if (!error) request.succeed(result)
    else request.fail((error.code === 'cancelled' && request.abandonedFor) || error)
  }

  #retry (request, error) {
    const overCallLimit = request instanceof Write && request.session.isOverCallLimit
    if (request instanceof Write && request.rejected(error, overCallLimit)) {
      this.#transmit(request)
      // After a lost copy, only the final response shows whether the write was applied.
      if (!request.unsure) request.fail(error)
    } else if (needsOtherServer(error)) {
      this.#link.close(error)
    } else {
      this.#delayed.add(request)
      this.#owner.stalled(request)
      const pause = overCallLimit ? CALL_LIMIT_RETRY_MS : retryDelay(error)
      this.#owner.log('debug', 'retrying', { ...request.subject, cause: error.message, delayMs: Math.round(pause) })
      this.#cancelRetry ??= after(pause, () => this.#resendDelayed())
    }
  }

  /** Bypasses the window, because the requests in it may be waiting for these. */
  #resendDelayed () {
    const requests = [...this.#delayed].sort((a, b) => a.order - b.order)
    this.#delayed.clear()
    this.#cancelRetry = null
    requests.forEach(request => this.#transmit(request))
  }
}

module.exports = { Dispatcher }
