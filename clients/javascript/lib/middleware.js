/** Locks a whole web request, as a middleware for Express and Connect. */
'use strict'

const { TidelockError, createError } = require('./errors')
const { checkOptions } = require('./operations')
const { interrupt } = require('./symbols')
const { after, duration } = require('./time')

const GRACE_MS = 30000
const UNAVAILABLE = [
  'busy', 'closed', 'disk_full', 'lock_lost', 'no_quorum', 'resting', 'session_expired', 'timeout', 'unreachable'
]

/** Replaces each `{name}` with a parameter of the route, which becomes part of one path component. */
const fill = (template, { params }) => template.replace(/{(\w+)}/g, (_, name) => {
  if (params?.[name] === undefined) throw createError('bad_params', `the route has no parameter ${name} for ${template}`)
  return encodeURIComponent(params[name]).replace(/^\./, '%2E')
})

/**
 * Resolves when the handler has ended the response. A disconnect does not stop a handler, so the lock is then kept
 * until it does. A pipe or a pipeline never ends a closed response, and other handlers get `grace` milliseconds.
 */
function responded (response, lock, grace) {
  let cancel = () => {}
  return new Promise(resolve => {
    const { end } = response
    let isPiped = false
    const takeAway = () => resolve(lock[interrupt](createError('cancelled', 'the web client has disconnected')))
    response.end = function (...args) {
      const isFalseSuccess = lock.loss && response.statusCode < 400
      resolve()
      if (!isFalseSuccess) return end.apply(this, args)
      if (response.headersSent) return response.destroy()
      for (const name of response.getHeaderNames().filter(name => /^(content-|etag$)/.test(name))) response.removeHeader(name)
      response.statusCode = 503
      return end.call(this, 'the lock for this request was lost')
    }
    response.once('pipe', () => {
      isPiped = true
      if (response.destroyed) takeAway()
    })
    response.on('removeListener', event => { // a pipeline without a pipe stops waiting for room when it gives up
      if (event === 'drain' && response.destroyed && !response.writableEnded) takeAway()
    })
    const closed = () => {
      if (!response.writableEnded) cancel = after(isPiped ? 0 : grace, takeAway)
    }
    if (response.destroyed) closed()
    else response.once('close', closed)
  }).finally(() => cancel())
}

function lockRequest (client, path, allOptions) {
  const { grace, ...options } = checkOptions(allOptions)
  const graceMs = duration('grace', grace ?? GRACE_MS)
  if (!['string', 'function'].includes(typeof path)) throw createError('bad_params', 'the path must be a string or a function')

  return async (request, response, next) => {
    let hasStarted = false
    const serve = lock => {
      const ended = responded(response, lock, graceMs)
      hasStarted = true
      Object.assign(response.locals ??= {}, { lock })
      next()
      return ended
    }
    try {
      const name = typeof path === 'string' ? fill(path, request) : path(request)
      await client.mutex(name, options).runExclusive(serve, { try: false })
    } catch (error) {
      if (hasStarted) return // a loss has failed the handler's writes
      next(error instanceof TidelockError && UNAVAILABLE.includes(error.code) ? Object.assign(error, { status: 503 }) : error)
    }
  }
}

module.exports = { lockRequest }
