/** Turns requests and grants into the events of the hook `telemetry`. It exists only if there is a hook. */
'use strict'

const { AsyncResource } = require('./node').async_hooks
const { performance } = require('./node').perf_hooks
const { nextTick } = require('./node').process
const { kindOf } = require('./built-ins')
const { TidelockError, createError } = require('./errors')

/** Any other reason comes from the caller's signal. */
const nameOf = error => error instanceof TidelockError ? error.code : error?.name === 'TimeoutError' ? 'timeout' : 'cancelled'

/** Where and when a request, a wait or a hold began. */
class Origin {
  #report
  #started = Date.now()
  #began = performance.now()

  constructor (report, kind, path) {
    this.#report = report
    this.kind = kind
    this.path = path
  }

  /** The hold that follows this wait. */
  next () { return new Origin(this.#report, this.kind, this.path) }

  answered (method, error, server) { this.#timed({ type: 'request', method, error, server }) }
  waited (outcome) { this.#timed({ type: 'wait', kind: this.kind, outcome }) }
  ended () { this.#timed({ type: 'hold', kind: this.kind }) }
  lost (loss) { this.#report({ type: 'loss', kind: this.kind, path: this.path, cause: loss.code }) }

  #timed (fields) {
    this.#report({ ...fields, path: this.path, started: this.#started, duration: performance.now() - this.#began })
  }
}

class Reporter {
  #core
  #hook
  #hasFailed = false

  constructor (core, hook) {
    if (typeof hook !== 'function') throw createError('config', 'the option `telemetry` must be a function of one event')
    this.#core = core
    this.#hook = hook
  }

  /** The hook is application code, so it runs after the client's own work, in the async context of this caller. */
  begin (name, path) {
    const scope = new AsyncResource('tidelock')
    const report = event => scope.runInAsyncScope(nextTick, null, this.#deliver, event)
    return new Origin(report, kindOf(name).label, path ?? '')
  }

  observe (request, outcome) {
    const { operation } = request.subject
    const origin = this.begin(operation, request.paths[0])
    const answered = error => origin.answered(operation, error, this.#core.server)
    outcome.then(() => answered(null), error => answered(nameOf(error)))
  }

  #deliver = async event => {
    try {
      await this.#hook(event)
    } catch (error) {
      if (!this.#hasFailed) this.#core.log('warning', 'hook_failed', { cause: error?.message ?? '' })
      this.#hasFailed = true
    }
  }
}

module.exports = { Reporter, nameOf }
