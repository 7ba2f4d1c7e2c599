/** The state and the backoff of a loop, such as a leader loop, a registration or a follower. */
'use strict'

const { TidelockError } = require('./errors')
const { printFailure } = require('./log')
const { after, now, onAbort } = require('./time')

const [PAUSE_MS_MIN, PAUSE_MS_MAX] = [100, 5000]
const STABLE_MS = 5000 // a loop that was active for this long starts again with the shortest pause
const TRANSIENT = new Set([
  'bad_key', 'busy', 'config', 'disk_full', 'lock_lost', 'no_quorum', 'resting', 'session_expired', 'stale', 'timeout',
  'unreachable'
])

/** It is listed in the client's status until `end`. */
class Loop {
  failures = 0
  #core
  #activeSince = Infinity

  /** @param {import('./core').Core} core */
  constructor (core, kind, path, isListed = true) {
    this.#core = core
    this.status = { kind, path: core.prefix.strip(path), state: 'waiting', error: '' }
    if (isListed) core.loops.add(this)
  }

  end () { this.#core.loops.delete(this) }

  /** Whether the error can pass without a change to the application. */
  survives (error) { return error instanceof TidelockError && TRANSIENT.has(error.code) && !this.#core.isClosed }

  activate () {
    this.#activeSince = Math.min(this.#activeSince, now())
    Object.assign(this.status, { state: 'active', error: '' })
  }

  wait () {
    if (now() - this.#activeSince >= STABLE_MS) this.failures = 0
    this.#activeSince = Infinity
    this.status.state = 'waiting'
  }

  /** Reports a failure, and returns the milliseconds to pause before the next attempt. */
  failed (operation, cause, longest = PAUSE_MS_MAX) {
    this.wait()
    const pause = Math.min(PAUSE_MS_MIN * 2 ** this.failures++, longest) * (1 + Math.random()) / 2
    Object.assign(this.status, { state: 'retrying', error: cause })
    this.#core.log('warning', 'retrying', { operation, path: this.status.path, cause, delayMs: Math.round(pause) })
    return pause
  }

  /** Makes sure that a failure of the application's task is seen, even if nothing subscribes to the log. */
  print (operation, error) { printFailure(`${operation} ${this.status.path}`, error) }

  /** Reports a failure and pauses. */
  backOff (operation, error, signal) { return this.pause(this.failed(operation, error.message), signal) }

  /** The signal and the client's close end the pause early, without an error. */
  async pause (ms, signal) {
    if (signal?.aborted || this.#core.isClosed) return
    let cleanups = []
    await new Promise(resolve => {
      cleanups = [after(ms, resolve, true), onAbort(signal, resolve), onAbort(this.#core.closeSignal, resolve)]
    })
    cleanups.forEach(cleanup => cleanup())
  }
}

module.exports = { Loop, PAUSE_MS_MIN }
