/** Timers and abort signals. The timers are captured at load time, so fake timers do not stop renewals. */
'use strict'

const { performance } = require('./node').perf_hooks
const { clearTimeout, setImmediate, setTimeout } = require('./node').timers
const { createError } = require('./errors')

const TIMER_MAX_MS = 2 ** 31 - 1 // Node.js runs longer timers immediately

/** Monotonic milliseconds. */
const now = performance.now.bind(performance)

/**
 * Runs the callback after `ms`, and returns a function that cancels it. The timer does not keep the process
 * alive unless `ref` is set. Input that arrived while the event loop was blocked is handled first.
 */
function after (ms, callback, ref = false) {
  let timer
  const fire = () => timer && callback()
  const arm = left => {
    const next = left > TIMER_MAX_MS ? () => arm(left - TIMER_MAX_MS) : () => setImmediate(fire)
    timer = setTimeout(next, Math.max(0, Math.min(left, TIMER_MAX_MS)))
    if (!ref) timer.unref()
  }
  arm(ms)
  return () => {
    clearTimeout(timer)
    timer = null
  }
}

const sleep = (ms, ref = false) => new Promise(resolve => after(ms, resolve, ref))

/** The pause before a retry. The jitter spreads out the clients of a failed server. */
const retryDelay = error => error?.details?.retry_ms || 20 + Math.random() * 180

/** Returns a duration option as a number. An omitted duration is unlimited. */
function duration (name, value) {
  if (value === undefined || value === null) return Infinity
  const ms = typeof value === 'symbol' ? NaN : Number(value)
  if (Number.isNaN(ms)) throw createError('bad_params', `the option ${name} must be a number of milliseconds`)
  return Math.max(0, ms)
}

/** Recipes take whole milliseconds. Values of other types are left to their checks. */
const wholeMs = value => typeof value === 'number' ? Math.max(0, Math.ceil(value)) : value

/** Returns a function that gives each step of an operation the rest of the operation's timeout. */
function shareTimeout (options) {
  const deadline = now() + duration('timeout', options?.timeout)
  return () => deadline === Infinity ? options : { ...options, timeout: Math.max(0, deadline - now()) }
}

/** Throws if the signal is invalid or already aborted. */
function checkSignal (signal) {
  if (signal === undefined || signal === null) return
  if (typeof signal.addEventListener !== 'function') {
    throw createError('bad_params', 'the option `signal` must be an AbortSignal')
  }
  if (signal.aborted) throw signal.reason
}

// A signal gets one listener, however many calls use it. Node.js warns about more than ten.
const abortCallbacks = new WeakMap()

function runAbortCallbacks ({ target }) {
  for (const callback of abortCallbacks.get(target)) callback(target.reason)
}

/** Runs the callback when the signal is aborted, and returns a function that unsubscribes it. */
function onAbort (signal, callback) {
  if (!signal) return () => {}
  if (!abortCallbacks.has(signal)) abortCallbacks.set(signal, new Set())
  const callbacks = abortCallbacks.get(signal)
  if (callbacks.size === 0) signal.addEventListener('abort', runAbortCallbacks)
  callbacks.add(callback)
  return () => {
    callbacks.delete(callback)
    if (callbacks.size === 0) signal.removeEventListener('abort', runAbortCallbacks)
  }
}

const timedOut = () => createError('timeout', 'the call did not complete within its time limit')

/**
 * Waits for the promise until the timeout or the signal. The work behind the promise continues.
 * @template T
 * @param {Promise<T>} promise
 * @param {{ timeout?: number, signal?: AbortSignal }} [options]
 * @returns {Promise<T>}
 */
function waitFor (promise, { timeout, signal } = {}) {
  if (timeout === undefined && !signal) return promise
  const cleanups = []
  return new Promise((resolve, reject) => {
    promise.then(resolve, reject)
    checkSignal(signal)
    cleanups.push(onAbort(signal, reject))
    cleanups.push(after(duration('timeout', timeout), () => reject(timedOut())))
  }).finally(() => cleanups.forEach(cleanup => cleanup()))
}

module.exports = { after, checkSignal, duration, now, onAbort, retryDelay, shareTimeout, sleep, timedOut, waitFor, wholeMs }
