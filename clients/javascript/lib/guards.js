/**
 * The guards of a write: those of the blocks around the caller, and the explicit one. A block's fence is in an
 * AsyncLocalStorage, so everything that the block starts inherits it.
 */
'use strict'

const { AsyncLocalStorage } = require('./node').async_hooks
const { awaitingBlocks, countPromises } = require('./awaiting')
const { createError } = require('./errors')
const { getCore, holding, reference } = require('./symbols')

/** As a `guard`, this exempts a write from the guards of the enclosing blocks. */
const UNGUARDED = Symbol.for('tidelock.unguarded')
const IMPOSSIBLE_TOKEN = 2n ** 63n - 1n
const NONE = []

/** @type {import('node:async_hooks').AsyncLocalStorage<Fence[]>} */
const storage = new AsyncLocalStorage()
const fences = () => storage.getStore() ?? NONE
let effective = 0 // the fences that guard writes, or may have to fail them
let stopCounting = () => {}
let begun = 0

/** Before Node.js 24, an enabled storage slows down every promise of the process. The next block enables it again. */
function retireFence () {
  if (--effective > 0) return
  storage.disable()
  stopCounting()
}

/** The fence of a lost grant or a failed block stays effective for as long as a task of its block can reach it. */
const lostFences = new FinalizationRegistry(retireFence)

/** Makes a grant guard the writes of one block. */
class Fence {
  /** Whether the block has ended, or has released its grant. Only a loss or a failure still fails the writes. */
  isLifted = false
  /** Whether the block's code has thrown. Its other tasks, as in `Promise.all`, may still be running. */
  hasFailed = false
  /** See awaiting.js. */
  pending = 0
  deferred = null
  frameName = `block${++begun}`
  #grant

  constructor (grant) {
    this.#grant = grant
    if (effective++ === 0) stopCounting = countPromises(() => fences().at(-1))
  }

  /** After an upgrade or a downgrade, the new grant guards in place of the old one. */
  get grant () {
    while (this.#grant[holding].successor) this.#grant = this.#grant[holding].successor
    return this.#grant
  }

  run (work) {
    const block = async () => {
      try {
        const outer = fences().filter(fence => !fence.isLifted || fence.hasFailed || fence.grant.loss)
        return await storage.run([...outer, this], work)
      } catch (error) {
        this.hasFailed = true
        throw error
      } finally {
        this.isLifted = true
      }
    }
    return Object.defineProperty(block, 'name', { value: this.frameName })()
  }

  /** The release has shown whether the grant was lost. A closed client fails its writes by itself. */
  settle () {
    if ((this.hasFailed || this.grant.loss) && this.grant.loss?.code !== 'closed') lostFences.register(this, undefined)
    else retireFence()
  }
}

/** Runs the library's own code, or a listener, without the blocks in which it happens to be called. */
const outsideBlocks = run => fences().length > 0 ? storage.run(NONE, run) : run()

/** The holdings of the blocks around the caller. */
const enclosingHoldings = () => fences().map(fence => fence.grant[holding])

/** The caller ends a grant. If it is outside the grant's block, that block stays fenced. */
function lift (grant) {
  for (const fence of fences()) fence.isLifted ||= fence.grant === grant
}

/** The code of the caller's block has failed, although the block will not see the error. */
function failBlock () {
  fences().at(-1).hasFailed = true
}

/** Returns the client's grants that guard the caller's writes, or throws if one of them has ended. */
function enclosingGrants (core) {
  const grants = []
  for (const { grant, isLifted, hasFailed } of core.isClosed ? NONE : fences()) {
    if (grant.client[getCore]() !== core) continue
    const { loss } = grant
    if (hasFailed && !loss) {
      throw createError('guard_failed', `this code was started under the lock or other grant ${grant.path}, by a block that ` +
        'has failed: start it outside the block, or pass { guard: UNGUARDED }')
    }
    if (loss || !(isLifted || grant.held)) {
      const how = loss ? `lost (${loss.message})` : 'released outside its block, or with a transaction'
      throw createError('guard_failed', `this code runs under the lock or other grant ${grant.path}, which was ${how}: ` +
        'end its block first, or pass { guard: UNGUARDED }')
    }
    if (!isLifted) grants.push(grant)
  }
  return grants
}

/** Makes the request that the caller's blocks hold back, so that their calls keep their order. */
function sendDeferred () {
  for (const fence of fences()) {
    const send = fence.deferred
    fence.deferred = null
    send?.()
  }
}

/** `send` runs before the next request of the caller's block, if there is one. */
function defer (send) {
  sendDeferred()
  fences().at(-1).deferred = send
}

/** As a guard: the caller cannot release the grants of the guards after it. */
const BLOCKED = { token: 0, [reference]: () => ({ path: '/' }) }

/** Returns the options that tell the leader which grants stay held while the calling async function waits. */
function whileBlocked (core, options) {
  const grants = awaitingBlocks(fences()).filter(({ grant, isLifted }) => !isLifted && grant.held).map(fence => fence.grant)
    .filter(grant => grant.client[getCore]() === core)
  return grants.length > 0 ? { ...options, guard: [BLOCKED, ...grants] } : options
}

/** The servers keep a grant for a short time after the client has reported its loss. */
function nodesOf (grant, prefix) {
  if (grant?.token === undefined) {
    throw createError('bad_params', 'a `guard` must be a grant: await it, and test the result of a `try` first. For a write ' +
      'without a guard, omit the option or pass UNGUARDED')
  }
  const { loss } = grant
  if (loss?.code === 'no_node') {
    throw createError('guard_failed', `the lock that guards this write is no longer held (${loss.message})`)
  }
  // After an expiry, the write fails with `session_expired` unless it has another session.
  const token = loss?.code === 'session_expired' ? IMPOSSIBLE_TOKEN : grant.token
  // A grant has its full paths, even if it belongs to a client with another prefix. So has the result of `call`.
  const own = grant[reference]?.()
  const { path, paths } = own ?? grant
  return (Array.isArray(paths) ? paths : [path]).map(each => [own || prefix.contains(each) ? each : prefix.add(each), token])
}

function addNode (nodes, node) {
  if (!nodes.some(other => other[0] === node[0] && other[1] === node[1])) nodes.push(node)
}

/**
 * Returns the nodes that guard a write, each with its token, or undefined if there are none.
 * @param {{ guard?: any }} options
 * @param {boolean} isOwn whether the write is the library's own, which no block guards
 */
function guardsOf (core, options, isOwn) {
  const isExplicit = 'guard' in options
  if (isExplicit ? options.guard === UNGUARDED : isOwn || fences().length === 0) return undefined
  const nodes = []
  for (const grant of isOwn ? NONE : enclosingGrants(core)) {
    for (const path of grant[holding].paths) addNode(nodes, [path, grant.token])
  }
  if (isExplicit) {
    for (const grant of options.guard?.length > 0 ? [options.guard].flat() : [options.guard]) {
      for (const node of nodesOf(grant, core.prefix)) addNode(nodes, node)
    }
  }
  return nodes.length > 0 ? nodes : undefined
}

module.exports = {
  Fence, UNGUARDED, defer, enclosingGrants, enclosingHoldings, failBlock, guardsOf, lift, outsideBlocks, sendDeferred,
  whileBlocked
}
