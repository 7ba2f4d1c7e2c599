/** The worker loop of a queue. Each slot claims and handles one item at a time. */
'use strict'

const { createError } = require('../errors')
const { checkWork, describeFailure } = require('../grant')
const { UNGUARDED, enclosingGrants } = require('../guards')
const { Loop } = require('../loop')
const { checkOptions } = require('../operations')
const { abandon, keepLeased, retryWith } = require('../symbols')
const { after, checkSignal, duration, onAbort } = require('../time')
const { checkWellFormed } = require('../watch')

const TIMEOUT_MS = 300000
const YEAR_MS = 365 * 86400000 // the queue accepts no longer delay

class Worker {
  #core
  #queue
  #handler
  #concurrency
  #claiming
  #backoff
  #timeout
  #signal
  #loop
  #stop = new AbortController()
  #running = 0

  /** @param {import('../core').Core} core */
  constructor (core, queue, handler, options) {
    const { concurrency = 1, lease, maxAttempts, retryDelay, timeout = TIMEOUT_MS, signal, ...unknown } = checkOptions(options)
    checkWork(handler)
    checkWellFormed(queue.path)
    if (Object.keys(unknown).length > 0) {
      throw createError('bad_option', 'a worker accepts only concurrency, lease, maxAttempts, retryDelay, timeout and signal')
    }
    if (!Number.isSafeInteger(concurrency) || concurrency < 1) {
      throw createError('bad_params', 'the option `concurrency` must be an integer of 1 or more')
    }
    if (!signal?.aborted) checkSignal(signal)
    this.#core = core
    this.#queue = queue
    this.#handler = handler
    this.#concurrency = concurrency
    this.#claiming = { lease, maxAttempts, guard: UNGUARDED }
    this.#backoff = Math.ceil(Math.min(duration('retryDelay', retryDelay ?? 1000), YEAR_MS))
    this.#timeout = duration('timeout', timeout)
    if (!this.#timeout) throw createError('bad_params', 'the option `timeout` must be more than 0, or Infinity for no limit')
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
      return await this.#queue.claim({ ...this.#claiming, signal })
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

  /** A handler that exceeds its time limit cannot be forced to return, so its block ends without it. */
  async #attempt (claim) {
    const handler = this.#handler
    let cancelTimer = () => {}
    try {
      await new Promise((resolve, reject) => {
        cancelTimer = after(this.#timeout, () => resolve(this.#abandon(claim)))
        Promise.resolve(handler(claim)).then(resolve, reject)
      }).finally(() => cancelTimer())
    } catch (error) {
      if (!claim.loss) await this.#retry(claim, error)
      return
    }
    if (claim.held) await claim.done()
  }

  #abandon (claim) {
    const loss = createError('no_node', `the handler exceeded its time limit of ${this.#timeout} ms: pass a larger ` +
      '`timeout` to `work` if it needs longer')
    claim[abandon](loss, this.#backoff)
    this.#report(loss.message, loss.message, 0)
  }

  async #retry (claim, error) {
    const cause = describeFailure(error)
    let result
    try {
      if (claim.held) result = await claim[retryWith]({ error: cause, backoff: this.#backoff }).catch(() => Promise.reject(error))
    } finally {
      this.#report(error, String(cause), result?.delay ?? 0)
    }
  }

  #report (error, cause, delayMs) {
    this.#loop.print('queue.work', error)
    this.#core.log('warning', 'retrying', { operation: 'queue.work', path: this.#queue.path, cause, delayMs })
  }
}

module.exports = { Worker }
