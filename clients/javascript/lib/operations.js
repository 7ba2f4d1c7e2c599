/** Turns the application's reads, writes and recipe calls into requests. */
'use strict'

const { isAnyArrayBuffer, isDataView, isUint8Array } = require('node:util').types
const { encodeBody, encodeWrite } = require('./encode')
const { createError, isRetryable } = require('./errors')
const { Request, Write } = require('./request')
const { duration, now } = require('./time')

const WAIT_GRACE_MS = 500 // lets the server's response arrive, so that a wait of 0 still gets a free lock
const WAIT_KEY_BYTES_MAX = 2048
const NO_LIMITS = {}
const IMPOSSIBLE_TOKEN = 2n ** 63n - 1n

/** The built-in functions that return a grant, with the function that releases it. */
const RELEASE_OF = new Map(Object.entries({
  'election.campaign': 'election.resign',
  'id.lease': 'id.release',
  'lock.acquire': 'lock.release',
  'lock.acquire_all': 'lock.release',
  'queue.claim': 'queue.give_back',
  'registry.join': 'registry.leave',
  'rwlock.downgrade': 'rwlock.release',
  'rwlock.read': 'rwlock.release',
  'rwlock.upgrade': 'rwlock.release',
  'rwlock.write': 'rwlock.release',
  'semaphore.acquire': 'semaphore.release'
}))
const ONLY_DELETES = /\.(release|resign)$|^queue\.done$/ // these succeed even on a full disk
const NEVER_WAITS = new RegExp('^(counter\\.(add|get|set)|config\\.(put|get)|id\\.next|lock\\.remaining|' +
  'queue\\.(add|give_back|extend|retry|requeue|remove)|registry\\.(leave|heartbeat))$')

function checkArguments (args) {
  if (!Array.isArray(args)) throw createError('bad_params', 'the arguments must be an array')
}

function checkData (data) {
  if (typeof data === 'string' || isUint8Array(data) || isDataView(data) || isAnyArrayBuffer(data)) return
  throw createError('bad_params', 'the data must be a string or a Buffer: convert other values with JSON.stringify')
}

function checkOptions (options) {
  if (options === undefined || options === null) return {}
  if (typeof options !== 'object' || Array.isArray(options)) throw createError('bad_params', 'the options must be an object')
  return options
}

/** Moves the named options into the arguments of the recipe function. Returns both objects. */
function splitOptions (args, allOptions, names) {
  const options = { ...checkOptions(allOptions) }
  for (const name of names) {
    args[name] = options[name]
    delete options[name]
  }
  return [args, options]
}

/** Sends a request that belongs to no session. Invalid arguments cause a synchronous error. */
function read (core, method, args, allOptions) {
  checkArguments(args)
  if (allOptions === undefined) return core.run(new Request(encodeBody(method, args)), NO_LIMITS)
  const { timeout, signal, ...options } = checkOptions(allOptions)
  const params = Object.keys(options).length > 0 ? [...args, options] : args
  return core.run(new Request(encodeBody(method, params)), { timeout, signal })
}

/** The servers keep a grant for a short time after the client has reported its loss. */
function guardsOf (grant) {
  const { loss } = grant ?? {}
  if (loss?.code === 'no_node') {
    throw createError('guard_failed', `the lock that guards this write is no longer held (${loss.message})`)
  }
  // After an expiry, the write fails with `session_expired` unless it has another session.
  const token = loss?.code === 'session_expired' ? IMPOSSIBLE_TOKEN : grant?.token
  return (Array.isArray(grant?.paths) ? grant.paths : [grant?.path]).map(path => [path, token])
}

function createWrite (method, args, { guard = null, ...options }) {
  checkArguments(args)
  if (guard) options.guard = [guard].flat().flatMap(guardsOf)
  return new Write(method, encodeWrite(method, args, options))
}

/** Deletes an ephemeral node unless it was replaced. Returns false if it was gone. This is never abandoned. */
async function deleteOwnNode (core, { path, token }) {
  const request = Object.assign(createWrite('delete', [path], { guard: { path, token } }), { insists: true })
  try {
    await core.run(request, NO_LIMITS)
    return true
  } catch (error) {
    if (error.code === 'guard_failed') return false
    throw error
  }
}

/** Runs a write that cleans up after another one. If it fails, the end of the session has the same effect. */
function cleanUp (promise) { promise.catch(() => {}) }

/** Sends a request of the session. Invalid arguments cause a synchronous error. */
function write (core, method, args, allOptions) {
  const { timeout, signal, ...options } = checkOptions(allOptions)
  const request = createWrite(method, args, options)
  request.mayWait = method === 'call'
  if (method === 'create' && options.ephemeral) {
    request.undo = ({ path, stat }) => cleanUp(deleteOwnNode(core, { path, token: stat.czxid }))
  }
  return core.run(request, { timeout, signal })
}

/** Returns the function that reverses a call whose caller has left. */
function undoOf (core, name, args, release) {
  if (name === 'queue.take') {
    const { path } = args ?? {}
    return ({ value: taken }) => taken &&
      cleanUp(call(core, 'queue.add', { path, value: taken.value, priority: parseInt(taken.item, 10) }))
  }
  // Joining twice changes a membership that the application already holds.
  const isNew = grant => name !== 'registry.join' || grant.token === grant.version
  // A claim that the application never saw costs no attempt.
  const argsOf = grant => release === 'queue.give_back' ? { path: grant.path, token: grant.token, unused: true } : grant
  return release && (({ value: grant }) => grant && isNew(grant) && cleanUp(endGrant(core, release, argsOf(grant))))
}

function waitKeyOf (name, args, body) {
  if (args?.try || args?.reentrant || name === 'registry.join') return undefined
  if (RELEASE_OF.has(name)) return `${name} ${args?.path ?? JSON.stringify(args?.paths)}`
  return body.length <= WAIT_KEY_BYTES_MAX ? body.toString('latin1') : undefined
}

/**
 * Calls a recipe function, and returns its value. `release` names the function that gets a late result, and
 * `convert` processes the value before any later message is handled.
 */
async function call (core, name, args, allOptions, { release = RELEASE_OF.get(name), convert = value => value } = {}) {
  if (typeof name !== 'string') throw createError('bad_params', 'the name of the recipe function must be a string')
  const { wait, timeout, signal, ...options } = checkOptions(allOptions)
  const waitMs = duration('wait', wait === undefined ? options.timeout_ms || undefined : wait)
  const timeoutMs = duration('timeout', timeout)
  const request = createWrite('call', [name, args], options)
  request.waitUntil = now() + Math.min(waitMs, timeoutMs)
  request.insists = ONLY_DELETES.test(name)
  request.patient = name === 'election.campaign'
  request.acquires = Boolean(release)
  request.mayWait = !request.insists && !NEVER_WAITS.test(name)
  request.waitKey = request.mayWait ? waitKeyOf(name, args, request.body) : undefined
  request.undo = undoOf(core, name, args, release)
  const limit = wait === undefined && waitMs === Infinity ? timeout : Math.min(timeoutMs, waitMs + WAIT_GRACE_MS)
  return core.run(request, { timeout: limit, signal }, result => convert(result.value))
}

/** Ends a grant with a recipe function. Returns false if the grant no longer existed. */
async function endGrant (core, name, grant) {
  try {
    const { released, resigned, returned, done, left } = await call(core, name, grant) ?? {}
    return (released ?? resigned ?? returned ?? done ?? left) !== false
  } catch (error) {
    // Giving an item back and leaving a registry need disk space. The recipes treat a deleted node like a crash.
    if (!isRetryable(error) || core.isClosed) throw error
    return deleteOwnNode(core, grant)
  }
}

/** Runs a recipe function read-only, and returns its value. */
async function query (core, name, args, options) { return (await read(core, 'query', [name, args], options)).value }

module.exports = { RELEASE_OF, call, checkData, checkOptions, endGrant, query, read, splitOptions, write }
