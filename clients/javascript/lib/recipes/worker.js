/** The worker loop of a queue. Each slot claims and handles one item at a time. */
'use strict'

const { createError } = require('../errors')
const { checkWork, describeFailure } = require('../grant')
const { UNGUARDED, enclosingGrants } = require('../guards')
const { Loop } = require('../loop')
const { checkOptions } = require('../operations')
const { keepLeased } = require('../symbols')
const { checkSignal, duration, onAbort } = require('../time')
const { checkWellFormed } = require('../watch')

const RETRY_DELAY_MS_MAX = 300000

class Worker {
  #core
  #queue
  #handler
  #concurrency
  #lease
  #retryDelay
  #signal
  #loop
  #stop = new AbortController()
  #running = 0

  /** @param {import('../core').Core} core */
  constructor (core, queue, handler, options) {
    const { concurrency = 1, lease, retryDelay, signal, ...unknown } = checkOptions(options)
    checkWork(handler)
    checkWellFormed(queue.path)
    if (Object.keys(unknown).length > 0) {
      throw createError('bad_option', 'a worker accepts only the options concurrency, lease, retryDelay and signal')
    }
    if (!Number.isSafeInteger(concurrency) || concurrency < 1) {
      throw createError('bad_params', 'the option `concurrency` must be an integer of 1 or more')
    }
    if (!signal?.aborted) checkSignal(signal)
    this.#core = core
    this.#queue = queue
    this.#handler = handler
    this.#concurrency = concurrency
    this.#lease = lease
    this.#retryDelay = duration('retryDelay', retryDelay ?? 1000)
    this.#signal = signal
  }

  async run () {
    if (this.#signal?.aborted) return
    const errors = []
    const unsubscribe = onAbort(this.#signal, () => this.#stop.abort())
    this.#loop = new Loop(this.#core, 'worker', this.#core.prefix.add(this.#queue.path))
    await Promise.all(Array.from({ length: this.#concurrency }, () => this.#slot().catch(error => {
      if (!this.#isStopped) errors.push(error)
      this.#stop.abort()
    })))
    this.#loop.end()
    unsubscribe()
    if (errors.length > 0) throw errors[0]
  }

  get #isStopped () { return this.#stop.signal.aborted || this.#core.isClosed }

  async #slot () {
    while (!this.#isStopped) {
      const claim = await this.#claim()
      if (claim && this.#mayStart()) await this.#handle(claim)
      else if (claim) await claim.giveBack({ unused: true })
    }
  }

  /** Resolves to null after a failure that may pass. */
  async #claim () {
    const { signal } = this.#stop
    try {
      if (this.#running === 0) this.#loop.wait()
      await this.#core.openSession({ signal, timeout: Infinity })
      enclosingGrants(this.#core, true)
      return await this.#queue.claim({ lease: this.#lease, signal, guard: UNGUARDED })
    } catch (error) {
      if (signal.aborted || !(this.#loop.survives(error) || error.code === 'no_node')) throw error
      await this.#loop.backOff('queue.claim', error, signal)
      return null
    }
  }

  /** After the loss of an enclosing grant, every handler would fail. The next claim reports that loss. */
  #mayStart () {
    try {
      enclosingGrants(this.#core, true)
    } catch {
      return false
    }
    return !this.#isStopped
  }

  async #handle (claim) {
    const stopExtending = claim[keepLeased]()
    this.#running++
    this.#loop.failures = 0
    this.#loop.activate()
    await claim.use(() => this.#attempt(claim)).catch(() => {}) // the item is delivered again
    this.#running--
    stopExtending()
  }

  async #attempt (claim) {
    const handler = this.#handler
    try {
      await handler(claim)
    } catch (error) {
      if (claim.held) await this.#retry(claim, describeFailure(error)).catch(() => Promise.reject(error))
      return
    }
    if (claim.held) await claim.done()
  }

  #retry (claim, error) {
    const delay = Math.min(this.#retryDelay * 2 ** Math.min(Math.max(claim.attempts, 1) - 1, 64),
      Math.max(RETRY_DELAY_MS_MAX, this.#retryDelay))
    const fields = { operation: 'queue.work', path: this.#queue.path, cause: String(error), delayMs: Math.round(delay) }
    this.#core.log('warning', 'retrying', fields)
    return claim.retry({ delay, error })
  }
}

module.exports = { Worker }
