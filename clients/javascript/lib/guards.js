/**
 * The guards of a write: those of the blocks around the caller, and the explicit one. A block's fence is in an
 * AsyncLocalStorage, so everything that the block starts inherits it. That can only fail a write: it never exempts one
 * from the client's fence, in fence.js.
 */
'use strict'

const { AsyncLocalStorage } = require('./node').async_hooks
const { createError } = require('./errors')
const { getCore, holding, reference } = require('./symbols')

/** As a `guard`, this exempts a call from the client's fence and from the enclosing blocks. */
const UNGUARDED = Symbol.for('tidelock.unguarded')
const IMPOSSIBLE_TOKEN = 2n ** 63n - 1n
const NONE = []
const OUTER_LOCK = /^([0-9a-f]{1,16}) (\d{1,19}) (\/.*)$/s

/** @type {import('node:async_hooks').AsyncLocalStorage<Fence[]>} */
const storage = new AsyncLocalStorage()
const fences = () => storage.getStore() ?? NONE
let effective = 0 // the fences that guard writes, or may have to fail them

/** Before Node.js 24, an enabled storage slows down every promise of the process. The next block enables it again. */
function retireFence () {
  if (--effective === 0) storage.disable()
}

/** The fence of a grant that was taken away stays effective for as long as a task of its block can reach it. */
const lostFences = new FinalizationRegistry(retireFence)

/** Makes a grant guard the writes of one block. */
class Fence {
  /** Whether the block has ended, or has released its grant. The writes then fail only if the grant was taken away. */
  isLifted = false
  hasEnded = false
  /** Whether it only names its grant while that is held: see nameInWaits. */
  isWeak = false
  #grant

  constructor (grant) {
    this.#grant = grant
    effective++
  }

  /** After an upgrade or a downgrade, the new grant guards in place of the old one. */
  get grant () {
    while (this.#grant[holding].successor) this.#grant = this.#grant[holding].successor
    return this.#grant
  }

  /** A new block replaces the fences of the blocks that have ended. */
  async run (work) {
    try {
      return await storage.run([...fences().filter(fence => !fence.hasEnded), this], work)
    } finally {
      this.isLifted = this.hasEnded = true
    }
  }

  /** The release has shown whether the grant was lost. */
  settle () {
    if (this.grant.loss || this.grant[holding].isRecalled) lostFences.register(this, undefined)
    else retireFence()
  }
}

/**
 * Starts the block of `await using`, and returns the function that ends it. Such a block shares its context with the code
 * after it, and perhaps with its caller, so only the client's fence fails its writes, and other clients ignore it.
 */
function nameInWaits (grant) {
  const fence = Object.assign(new Fence(grant), { isWeak: true })
  storage.enterWith([...fences().filter(each => !(each.isWeak && each.hasEnded)), fence])
  return () => {
    if (!fence.hasEnded) retireFence()
    fence.hasEnded = true
  }
}

/** Runs the library's own code, or a listener, without the blocks in which it happens to be called. */
const outsideBlocks = run => fences().length > 0 ? storage.run(NONE, run) : run()

/** The holdings of the blocks around the caller. */
const enclosingHoldings = () => fences().filter(fence => !fence.isWeak).map(fence => fence.grant[holding])

/** The caller ends a grant. If it is outside the grant's block, that block stays fenced. */
function lift (grant) {
  for (const fence of fences()) fence.isLifted ||= fence.grant === grant
}

/** Returns the grants of the `tidelock lock` commands around this process. */
function outerLocks () {
  return (process.env.TIDELOCK_GUARDS ?? '').split('\n').filter(Boolean).map(line => {
    const [, cluster, token, path] = OUTER_LOCK.exec(line) ?? []
    if (!path) throw createError('config', 'TIDELOCK_GUARDS is damaged: pass it on unchanged, or unset it')
    return [path, BigInt(token), cluster]
  })
}

function endedError (grant) {
  const { loss } = grant
  const how = loss ? `lost (${loss.message})` : grant[holding].isRecalled ? 'handed over' : 'released'
  return createError('guard_failed', `this call depends on the lock or other grant ${grant.path}, which was ${how}: ` +
    'make it outside that grant\'s block, or pass { guard: UNGUARDED } to the client itself')
}

/**
 * Returns the grants of the blocks around the caller, of any client, or throws if one was taken away. Only a running
 * block of this client fails an acquisition.
 */
function enclosingGrants (core, isAcquisition = false, onlyItsOwn = false) {
  const grants = []
  for (const { grant, isLifted, hasEnded, isWeak } of core.isClosed ? NONE : fences()) {
    const theirs = grant.client[getCore]()
    const isForeign = theirs.fence !== core.fence
    if (isForeign && (onlyItsOwn || isWeak || (core.founding && core.founding !== theirs.founding))) continue
    if ((isLifted && grant[holding].isReleased) || (isAcquisition && hasEnded) || (isWeak && (hasEnded || !grant.held))) continue
    const isTaken = grant.loss || (!grant.held && (grant[holding].isRecalled || !isLifted))
    // The leader decides for a client that has not learned its cluster's ID yet.
    if (isTaken && core.founding && !core.bound && !(isAcquisition && isForeign)) throw endedError(grant)
    grants.push(grant)
  }
  return grants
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

function explicitNodes (core, options) {
  const { guard } = options
  const given = !('guard' in options) || guard === UNGUARDED ? NONE : guard?.length > 0 ? [guard].flat() : [guard]
  if (core.bound && !core.bound.held) throw endedError(core.bound)
  const nodes = [...given, ...core.bound ? [core.bound] : NONE].flatMap(grant => nodesOf(grant, core.prefix))
  return nodes.length > 0 ? nodes : undefined
}

const NO_GUARDS = {}
const BARE = { isBare: true }

/**
 * Returns what a write depends on. Without `fence` or `holding`, the enclosing `tidelock lock` commands do not count.
 * The enclosing blocks do not guard an acquisition, because a block's task may wait for the block's own lock.
 * @param {{ guard?: any }} options
 * @param {{ isOwn?: boolean, isAcquisition?: boolean, converted?: any }} how no block guards the library's own calls
 * @returns {{ guard?: any[], fence?: any[], holding?: any[], isBare?: boolean }}
 */
function guardsOf (core, options, how) {
  const { isOwn, isAcquisition, converted } = how
  const isExplicit = 'guard' in options
  if (isOwn) return isExplicit ? { guard: explicitNodes({ prefix: core.prefix }, options) } : NO_GUARDS
  if (!isExplicit && !isAcquisition && !core.bound && fences().length + core.fence.outer.length === 0) return BARE
  const guard = explicitNodes(core, options)
  if (options.guard === UNGUARDED) return { guard }
  // A grant of this client shows that the write does not belong to another client's block.
  const grants = enclosingGrants(core, isAcquisition, !isAcquisition && options.guard?.client?.[getCore]?.() === core)
  const held = grants.length + core.fence.outer.length > 0 ? grants.filter(grant => grant !== converted) : undefined
  return isAcquisition || core.bound ? { guard, holding: held } : { guard, fence: held && grants, holding: held, isBare: !guard }
}

module.exports = { Fence, UNGUARDED, enclosingGrants, enclosingHoldings, guardsOf, lift, nameInWaits, outerLocks, outsideBlocks }
