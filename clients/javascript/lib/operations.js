/** Turns the application's reads, writes and recipe calls into requests. */
'use strict'

const { types: { isAnyArrayBuffer, isDataView, isUint8Array } } = require('./node').util
const { DECLARED, describeCall, kindOf } = require('./built-ins')
const { encodeBody, encodeWrite } = require('./encode')
const { createError } = require('./errors')
const { guardsOf } = require('./guards')
const { Request, Write } = require('./request')
const { holding, reference } = require('./symbols')
const { duration, now, wholeMs } = require('./time')

const WAIT_GRACE_MS = 500 // lets the server's response arrive, so that a wait of 0 still gets a free lock
const WAIT_KEY_BYTES_MAX = 2048
const NO_LIMITS = { timeout: undefined, signal: undefined }
/** Marks a call as the library's own, which no block guards. */
const OWN = { isOwn: true }

const RECIPE_ERRORS = ['refused', 'script_failed', 'no_recipe', 'no_function']
const CHANGES_NODES = new Set(['create', 'delete', 'delete_tree', 'multi'])
const DURATIONS = new Set(['delay', 'healthTimeout', 'lease', 'maxHold', 'minHold'])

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
  if (typeof options.addEventListener === 'function') throw createError('bad_params', 'pass a signal as the option { signal }')
  return options
}

/** Moves the named options into the arguments of the recipe function. Returns both objects. */
function splitOptions (args, allOptions, names) {
  const options = { ...checkOptions(allOptions) }
  for (const name of names) {
    args[name] = DURATIONS.has(name) ? wholeMs(options[name]) : options[name]
    delete options[name]
  }
  return [args, options]
}

/** Sends a request that belongs to no session. Invalid arguments cause a synchronous error. */
function read (core, method, args, allOptions) {
  checkArguments(args)
  const { timeout, signal, ...options } = allOptions === undefined ? NO_LIMITS : checkOptions(allOptions)
  const request = new Request(encodeBody(method, allOptions && Object.keys(options).length > 0 ? [...args, options] : args))
  request.method = method
  request.args = args
  return core.run(request, { timeout, signal })
}

function createWrite (core, method, args, options, how) {
  checkArguments(args)
  const { guard, fence, holding: held, isBare } = guardsOf(core, options, how)
  const request = new Write(method, encodeWrite(method, args, guard || 'guard' in options ? { ...options, guard } : options))
  request.args = args
  request.prefix = core.prefix
  request.isBare = isBare
  request.holding = held
  if (fence) {
    request.fence = fence
    // Only the response to a release shows whether its grant was lost before.
    const releases = fence.map(grant => grant[holding].ending).filter(Boolean)
    if (releases.length > 0) request.awaited = Promise.all(releases)
  }
  return request
}

/** Deletes an ephemeral node unless it was replaced. Returns false if it was gone. This is never abandoned. */
async function deleteOwnNode (core, { path, token }) {
  const guard = { token, [reference]: () => ({ path }) }
  const request = Object.assign(createWrite(core, 'delete', [path], { guard }, OWN), { insists: true, isCleanup: true })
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
function write (core, method, args, allOptions, how = {}) {
  const { timeout, signal, ...options } = checkOptions(allOptions)
  const request = createWrite(core, method, args, options, how)
  request.mayWait = method === 'call'
  if (method === 'create' && options.ephemeral) {
    request.undo = ({ path, stat }) => cleanUp(deleteOwnNode(core, { path, token: stat.czxid }))
  }
  if (!CHANGES_NODES.has(method)) return core.run(request, { timeout, signal })
  request.changes = method === 'multi' ? [args[0]].flat() : [[method, args[0], options]]
  return core.run(request, { timeout, signal }, result => core.fence.applied(request.changes, result))
}

const isGrant = value => typeof value?.path === 'string' && ['number', 'bigint'].includes(typeof value.token)

/** The server names the release function in the result of a declared grant. Returns undefined if there is none. */
function kindWithRelease (kind, value) {
  if (kind?.release) return kind
  return typeof value.release_with === 'string' ? { ...(kind ?? DECLARED), release: value.release_with } : undefined
}

/** What identifies a grant to its recipe. An undeclared function may use the field `paths` for something else. */
const referenceOf = ({ path, token, paths }) =>
  Array.isArray(paths) && paths.includes(path) ? { path, token, paths } : { path, token }

/** Gives back a grant that the application never saw. Such a claim costs no attempt. */
function giveBack (core, knownKind, value) {
  const kind = isGrant(value) && kindWithRelease(knownKind, value)
  if (kind) cleanUp(endGrant(core, kind, kind.release, { ...referenceOf(value), unused: kind.isClaim || undefined }))
}

/** The joins of a session share one membership, which an abandoned join may remove only if no other join has it. */
function trackJoin (core, request, kind) {
  const { member } = request
  request.undo = ({ value }) => value.token === value.version && core.orphans.set(member, { value, session: request.session })
  request.finished = () => {
    const orphan = core.orphans.get(member)
    if (!orphan || core.dispatcher.filter(other => other.member === member).length > 0) return
    core.orphans.delete(member)
    if (orphan.session === core.session) giveBack(core, kind, orphan.value)
  }
}

/**
 * Calls a recipe function, and returns its value. `back` names the function that gets a late result, and
 * `convert` processes the value before any later message is handled.
 * @param {{ back?: string, kind?: typeof DECLARED, convert?: (value: any) => any, late?: () => void, isCleanup?: boolean,
 *   isOwn?: boolean, isAcquisition?: boolean, converted?: any, isRelease?: boolean, neverWaits?: boolean }} how
 */
async function call (core, name, args, allOptions, how = {}) {
  if (typeof name !== 'string') throw createError('bad_params', 'the name of the recipe function must be a string')
  const known = describeCall(name, args)
  const { back, kind = back ? kindOf(name, back) : known.kind, convert, late, isCleanup = false, isOwn = isCleanup } = how
  const { wait, timeout, signal, ...options } = checkOptions(allOptions)
  const waitMs = duration('wait', wait ?? (options.timeout_ms || undefined))
  const timeoutMs = duration('timeout', timeout)
  if (how.isAcquisition && !kind?.release) options.grant = true
  const request = createWrite(core, 'call', [name, args], options, isOwn ? OWN : how)
  request.waitUntil = now() + Math.min(waitMs, timeoutMs)
  request.insists = how.isRelease || known.isRelease
  request.hasFallback = Boolean(how.isRelease)
  request.patient = Boolean(kind?.isPatient)
  request.acquires = Boolean(kind)
  request.mayWait = !request.insists && !how.neverWaits && !known.neverWaits
  if (request.mayWait && !args?.try && !known.member) {
    request.waitKey = known.waitKey ?? (request.body.length <= WAIT_KEY_BYTES_MAX ? request.body.toString('latin1') : undefined)
  }
  request.isCleanup = isCleanup
  request.undo = ({ value }) => {
    if (!value) return
    late?.()
    if (back) cleanUp(endGrant(core, kind, back, kind.isClaim ? { ...referenceOf(value), unused: true } : value))
    else if (known.reversal) cleanUp(cleanUpWith(core, known.reversal(value)))
    else giveBack(core, kind, value)
  }
  request.member = known.member
  if (known.member) trackJoin(core, request, kind)
  const limit = (wait ?? undefined) === undefined && waitMs === Infinity ? timeout : Math.min(timeoutMs, waitMs + WAIT_GRACE_MS)
  return core.run(request, { timeout: limit, signal }, result => {
    core.orphans.delete(request.member)
    return convert ? convert(result.value) : result.value
  })
}

/** A closing client waits for this work before it ends its session. */
function beforeClose (core, work) {
  const release = work.finally(() => core.releases.delete(release))
  core.releases.add(release)
  return release
}

const cleanUpWith = (core, { name, args }) => beforeClose(core, call(core, name, args, undefined, { isCleanup: true }))

/** Ends a grant with a recipe function. Resolves to false if the grant no longer existed. */
const endGrant = (core, kind, name, grant) => beforeClose(core, callToEnd(core, kind, name, grant))

async function callToEnd (core, kind, name, grant) {
  const isRelease = name === kind.release
  try {
    const result = await call(core, name, grant, undefined, { isCleanup: true, isRelease })
    return result !== false && kind.outcomes.every(field => result?.[field] !== false)
  } catch (error) {
    if (!isRelease || !isGrant(grant) || ![...RECIPE_ERRORS, 'disk_full'].includes(error.code)) throw error
    // The grant must be given back anyway. A recipe treats a deleted node like the end of the session.
    const { path, token, paths = [path] } = referenceOf(grant)
    const deleted = await Promise.all(paths.map(each => deleteOwnNode(core, { path: each, token })))
    if (error.code !== 'disk_full') throw error
    return !deleted.includes(false)
  }
}

/** Runs a recipe function read-only, and returns its value. */
async function query (core, name, args, options) { return (await read(core, 'query', [name, args], options)).value }

/** Calls `read` or `write` with paths as the application sees them. */
function withPrefix (send, core, method, args, options) {
  if (!core.prefix.root) return send(core, method, args, options)
  checkArguments(args)
  return core.prefix.around((full, fullOptions) => send(core, method, full, fullOptions), method, args, checkOptions(options))
}

module.exports = {
  OWN, call, checkData, checkOptions, endGrant, isGrant, kindWithRelease, query, read, referenceOf, splitOptions,
  withPrefix, write
}
