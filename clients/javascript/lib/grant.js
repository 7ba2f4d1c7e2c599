/** Grants: what a session holds until it releases it or loses it. */
'use strict'

const { inspect } = require('./node').util
const { kindOf } = require('./built-ins')
const { createError } = require('./errors')
const { Fence, lift, nameInWaits } = require('./guards')
const { deletedError, releasedError } = require('./holdings')
const { OWN, call, checkOptions, endGrant, isGrant, kindWithRelease, referenceOf } = require('./operations')
const { nameOf } = require('./reporter')
const {
  asyncDispose, exchange, getCore, guardedBy, holding, interrupt, limitHold, reference, runBlock, setDeadline, surrender
} = require('./symbols')
const { after, now, waitFor } = require('./time')

// `remaining` is read again if an acquisition took more than one in so many of it.
const HOLD_REFRESH_SHARE = 20
const FAILURE_LENGTH_MAX = 1024 // the queue keeps no more

const describeFailure = error =>
  Buffer.from((error instanceof Error ? String(error) : inspect(error)).slice(0, FAILURE_LENGTH_MAX))

function lostError (path, cause) {
  const what = cause.code === 'released' ? 'is not held' : 'was lost'
  return createError('lock_lost', `the lock or other grant ${path} ${what} (${cause.message})`, undefined, { cause })
}

/** The body of a generator would run after the release. */
function checkWork (work) {
  if (typeof work !== 'function' || /GeneratorFunction$/.test(work[Symbol.toStringTag])) {
    throw createError('bad_params', 'the `work` argument must be a function, and not a generator; options follow it')
  }
}

/** A release cannot be made conditional, so a guard would be ignored. */
function checkLimits (limits) {
  if (checkOptions(limits).guard) throw createError('bad_option', 'ending a grant accepts no `guard`')
  return checkOptions(limits)
}

function notGrantError (name, value) {
  if (!isGrant(value)) {
    return createError('bad_params', `the result of ${name} is not a grant (a path and a token): use call() for other functions`)
  }
  return createError('bad_params', `${name} does not declare a grant, so this client cannot release ${value.path} before its ` +
    'session ends: add `grant = {}` to the function\'s declaration, or name its `release` function')
}

/** The result of `call` does not show when its time limit began. */
function kindOfAdopted (result, release) {
  const kind = isGrant(result) && kindWithRelease(kindOf('', release), result)
  if (!kind) throw notGrantError('the function', result)
  if (typeof result.remaining === 'number' && !kind.isClaim) {
    throw createError('bad_params', `the grant ${result.path} has a time limit: get it with client.acquire instead of call`)
  }
  return kind
}

class Grant {
  #client
  #core
  #holding
  #kind
  #result
  #ending = null
  #mayRemain = false // on the servers, although the holding is over
  #failure // what the work on a claim has thrown, which a dead letter keeps
  #blocks = 0
  #isInUse = false
  #guarded

  /**
   * @param {import('./client').Client} client
   * @param {any} result of a recipe function
   * @param {string | ReturnType<typeof kindOf>} [kind] an application passes the name of the release function
   */
  constructor (client, result, kind = '') {
    this.#client = client[getCore]().bound?.client ?? client
    this.#core = this.#client[getCore]()
    this.#kind = typeof kind === 'string' ? kindOfAdopted(result, kind) : kind
    this.#result = result
    const { prefix, reporter } = this.#core
    const { path, token, paths } = referenceOf(result)
    this.path = prefix.strip(path)
    this.token = token
    if (paths) this.paths = paths.map(each => prefix.strip(each))
    this.#holding = this.#core.holdings.add(path, paths ?? [path], token)
    if (!this.#holding.isOver) this.#core.fence.add(this)
    if (reporter) this.#holding.origin = reporter.begin('', this.path)
    this.#holding.isShared = this.#kind.isShared
    this.#mayRemain = Boolean(paths) // after the loss of one of several locks, the others are still held
    if (this.#isClaim) this.#holding.giveBack = () => this.#callToEnd(this.#kind.release, true).catch(() => {})
  }

  get #isClaim () { return this.#kind.isClaim }

  /** Starts the local deadline. `remaining` counts from `sent`, so after a wait it is read again. */
  async [limitHold] (name, sent, signal) {
    let { remaining } = this.#result
    const reader = this.#kind.remaining || (this.#result.release_with && `${name}._remaining`)
    if (reader && now() - sent > remaining / HOLD_REFRESH_SHARE) {
      const args = { path: this.#holding.path, token: this.token }
      sent = now()
      remaining = (await call(this.#core, reader, args, { timeout: remaining, signal }, { ...OWN, neverWaits: true })).remaining
    }
    if (typeof remaining === 'number') this[setDeadline](sent + remaining)
  }

  [setDeadline] (deadline) {
    if (!this.held) return
    this.#holding.deadline = deadline
    this.#core.fence.nextLoss = Math.min(this.#core.fence.nextLoss, deadline)
    this.#holding.cancelDeadline?.()
    this.#holding.cancelDeadline = after(deadline - now(), () => this.#expire())
  }

  #expire () {
    const what = this.#isClaim ? `the lease of the claim ${this.path} has expired` : `the lock ${this.path} has reached its ` +
      'maximum hold time'
    this.#core.holdings.end(this.#holding, createError('no_node', what))
    if (this.#isClaim) this.#mayRemain = true
  }

  /** The timer may be late, for example after the event loop was blocked. */
  #checkDeadline () {
    const { deadline, isOver } = this.#holding
    if (deadline !== Infinity && !isOver && now() >= deadline) this.#expire()
  }

  get client () { return this.#client }
  get guarded () { return (this.#guarded ??= this.#client[guardedBy](this)) }
  get result () { return this.#result }
  get signal () { return this.#holding.signal }
  get stopping () { return this.#holding.stopping }

  /** Redlock passes a signal where this package passes a grant. */
  get aborted () { return !this.held || this.signal.aborted }

  /** What Redlock's users throw after `aborted`. */
  get error () {
    if (this.held) return this.signal.reason
    return lostError(this.path, this.loss ?? releasedError(this.path))
  }

  get held () {
    this.#checkDeadline()
    return !this.#holding.isOver && this.#holding.session.isAlive
  }

  get loss () {
    this.#checkDeadline()
    this.#holding.session?.checkDeadline()
    return this.#holding.loss
  }

  async release (limits) {
    const { timeout, signal } = checkLimits(limits)
    await waitFor(this[surrender](this.#kind.release), { timeout, signal })
  }

  async use (work) {
    checkWork(work)
    if (this.#isInUse) {
      throw createError('lock_lost', `${this.path} is in use by another block, and a grant serves only one: share ` +
        'client.mutex(path) instead')
    }
    this.#isInUse = true
    try {
      return await this[runBlock](work)
    } finally {
      this.#isInUse = false
    }
  }

  async [runBlock] (work) {
    this.#enter()
    this.#blocks++
    this.#holding.isScoped = true
    const fence = new Fence(this)
    try {
      const result = await fence.run(() => work(this)).catch(error => this.#fail(error))
      await this.#succeed()
      return result
    } finally {
      fence.settle()
    }
  }

  async #fail (error) {
    if (this.#isClaim) this.#failure = describeFailure(error)
    await this.#leave().catch(() => {}) // the error of the work is more informative
    // Work that passed the signal on has failed because of the loss.
    if (this.loss && [error, error?.cause].includes(this.loss)) this.#checkLoss()
    throw error
  }

  async #succeed () {
    const isUndecided = this.#isClaim && this.#blocks === 1 && this.held
    await this.#leave()
    this.#checkLoss()
    if (isUndecided) {
      throw createError('bad_params', `the block of the claim ${this.path} has ended without a decision, so its item is ` +
        'delivered again: call done, retry or giveBack, or use queue.work')
    }
  }

  /** `await using` reads this property when its block starts, which is the only sign of that start. */
  get [asyncDispose] () {
    if (!(#holding in this)) return undefined // a read from the prototype
    this.#enter()
    // A loop commonly hands a claim or a permit to a task, and then waits for the next one.
    const stopNaming = this.#isClaim || this.#kind.label === 'semaphore' ? null : nameInWaits(this)
    return async () => {
      stopNaming?.()
      this.#blocks++
      await this.#succeed()
    }
  }

  #enter () {
    if (this.held) return this.#core.holdings.blocks.enter(this.#holding)
    if (this.#blocks === 0) this.release().catch(() => {})
    throw lostError(this.path, this.loss ?? releasedError(this.path))
  }

  /** Only the outermost block releases the grant. */
  async #leave () {
    if (--this.#blocks > 0) return
    const released = this.release()
    this.#core.holdings.blocks.leave(this.#holding)
    await released
  }

  toJSON () { return { path: this.path, token: this.token, ...(this.paths && { paths: this.paths }) } }

  /** Like `toJSON`, but with full paths, for the arguments of a recipe function. */
  [reference] () {
    const { path, paths, token } = this.#holding
    return { path, token, ...(this.paths && { paths }) }
  }

  get [holding] () { return this.#holding }

  [inspect.custom] (_depth, options) {
    return `${this.constructor.name} ${inspect({ ...this.toJSON(), held: this.held }, options)}`
  }

  /** Asks the holder to hand the grant over. */
  [interrupt] (reason) {
    this.#holding.isRecalled ||= !this.#holding.isOver
    this.#holding.interrupt(reason)
  }

  /**
   * Runs a call that deletes the grant's node if it resolves to a true value. If the call is abandoned and the node is
   * deleted nevertheless, that is a loss.
   */
  async [exchange] (send) {
    const { holdings } = this.#core
    const conversion = this.#holding.conversion = { isGone: false }
    try {
      const result = await send(() => holdings.end(this.#holding, deletedError(this.path)))
      if (result instanceof Grant) this.#holding.successor = result
      else if (result) lift(this)
      if (result) holdings.end(this.#holding, null)
      return result
    } catch (error) {
      this.#holding.mayBeConverted = true
      throw error
    } finally {
      this.#holding.conversion = null
      if (conversion.isGone) holdings.end(this.#holding, deletedError(this.path))
    }
  }

  /**
   * Ends the grant with a recipe function, once: a second release would end another re-entrant hold.
   * Resolves to true if that function has ended it.
   */
  [surrender] (name, unused = false) {
    lift(this)
    if (this.#ending) return this.#ending.then(() => false)
    const isLost = Boolean(this.loss)
    this.#core.fence.grants.delete(this.#holding)
    const needsCall = !this.#holding.isOver || this.#mayRemain
    // The signal's listeners run before another client can acquire the grant, and may call release again.
    let send = _outcome => {}
    this.#ending = new Promise(resolve => { send = resolve })
    this.#core.holdings.end(this.#holding, null)
    const answered = () => { this.#holding.ending = null }
    if (!isLost) this.#holding.ending = this.#ending.then(answered, answered)
    if (this.#blocks === 0) this.#core.holdings.blocks.leave(this.#holding)
    if (needsCall && isLost && this.#isClaim) this.#callToEnd(this.#kind.release, unused).catch(() => {})
    send(needsCall && !(isLost && this.#isClaim) && this.#callToEnd(name, unused))
    return this.#ending
  }

  async #callToEnd (name, unused) {
    const { session } = this.#holding
    const args = { ...this[reference](), ...(unused ? { unused } : this.#failure && { error: this.#failure }) }
    try {
      if (!session || session.isOver) return false
      if (await endGrant(this.#core, this.#kind, name, args)) return true
      this.#core.holdings.lose(this.#holding, deletedError(this.path))
    } catch (error) {
      if (error.code === 'session_expired' || error.code === 'closed') this.#core.holdings.lose(this.#holding, error)
      if (session.isOver || this.#core.isClosed) return false // the grant ends with its session
      this.#ending = null // the application may try again
      this.#mayRemain = true
      throw error
    }
    return false
  }

  #checkLoss () {
    if (this.loss) throw lostError(this.path, this.loss)
  }
}

/**
 * Calls a function that returns a grant. Every grant is acquired here. Returns null if a `try` has failed.
 * `late` is called before a result that arrives too late is given back, and the call replaces the grant `converted`.
 * With `isWrite`, the call is guarded like a write.
 * @param {{ Class?: typeof Grant, release?: string, late?: () => void, converted?: Grant, isWrite?: boolean }} how
 * @returns {Promise<any>}
 */
async function acquire (client, name, args, options, how = {}) {
  const { Class = Grant, release = '', late, converted } = how
  const core = client[getCore]()
  const [sent, kind] = [now(), kindOf(name, release)]
  const origin = core.reporter?.begin(name, converted?.[holding].origin.path ?? core.prefix.strip(args?.path ?? args?.paths?.[0]))
  const convert = value => {
    if (value === null || value === undefined) return null
    const complete = isGrant(value) && kindWithRelease(kind, value)
    if (!complete) return Promise.reject(notGrantError(name, value))
    const granted = new Class(client, value, complete)
    if (origin) granted[holding].origin = origin.next()
    return granted
  }
  const outcome = call(core, name, args, options, { kind, convert, late, converted, isAcquisition: !how.isWrite })
  if (origin) outcome.then(granted => origin.waited(granted ? 'acquired' : 'taken'), error => origin.waited(nameOf(error)))
  const grant = await outcome
  if (!grant) return null
  try {
    if (typeof grant.result.remaining === 'number' && !kind.isClaim) await grant[limitHold](name, sent, options?.signal)
    if (!grant.held) throw grant.loss ?? grant.signal.reason
  } catch (error) {
    grant.release().catch(() => {})
    throw error
  }
  return grant
}

/** The application's own call of any function. */
async function acquireAny (client, name, args, allOptions) {
  const { try: isTry, release = '', ...options } = checkOptions(allOptions)
  if (typeof release !== 'string') throw createError('bad_params', 'the option `release` must be the name of a recipe function')
  const grant = await acquire(client, name, client[getCore]().prefix.checked(isTry ? withTry(args) : args), options, { release })
  if (!grant && !isTry) throw createError('timeout', `the recipe function ${name} returned without a grant`)
  return grant
}

function withTry (args) {
  if (args instanceof Map) return new Map([...args, ['try', true]])
  const fields = args?.toJSON?.() ?? args ?? {}
  if (typeof fields !== 'object' || Array.isArray(fields)) throw createError('bad_params', 'the arguments must be an object')
  return { ...fields, try: true }
}

module.exports = { Grant, acquire, acquireAny, checkLimits, checkWork, describeFailure, lostError }
