/** Grants: what a session holds until it releases it or loses it. */
'use strict'

const { inspect } = require('node:util')
const { createError } = require('./errors')
const { deletedError } = require('./holdings')
const { RELEASE_OF, call, endGrant } = require('./operations')
const { asyncDispose, getCore, interrupt, limitHold, replaced, surrender } = require('./symbols')
const { after, now, waitFor } = require('./time')

// `lock.remaining` is called if an acquisition took more than one in so many of the maximum hold time.
const HOLD_REFRESH_SHARE = 20
const FAILURE_LENGTH_MAX = 1024 // the queue keeps no more

const describe = error => Buffer.from((error instanceof Error ? String(error) : inspect(error)).slice(0, FAILURE_LENGTH_MAX))

const lostError = (path, cause) =>
  createError('lock_lost', `the lock or other grant ${path} was lost (${cause.message})`, undefined, { cause })

class Grant {
  #client
  #core
  #holding
  #releaseFunction
  #deadline = Infinity // of the maximum hold time
  #ending = null
  #hasFailed = false
  #failure // what the work on a claim has thrown, which a dead letter keeps
  #lateLoss = null // a loss that only the response to the release has shown

  /**
   * @param {import('./client').Client} client
   * @param {{ path: string, token: number, paths?: string[] }} grant the result of a recipe function
   * @param {string} releaseFunction
   */
  constructor (client, { path, token, paths }, releaseFunction) {
    this.path = path
    this.token = token
    this.#client = client
    this.#core = client[getCore]()
    this.#releaseFunction = releaseFunction
    this.#holding = this.#core.holdings.add(path, token)
    if (paths && releaseFunction === 'lock.release') this.#holdAll(paths)
  }

  /** The end of any of several locks ends the grant. */
  #holdAll (paths) {
    const { holdings } = this.#core
    this.paths = paths
    for (const path of paths.slice(1)) {
      const other = holdings.add(path, this.token)
      other.signal.addEventListener('abort', () => holdings.end(this.#holding, other.loss))
      this.signal.addEventListener('abort', () => holdings.end(other, null))
    }
  }

  /** Starts the local deadline. `remaining` counts from `sent`, so after a wait it is read again. */
  async [limitHold] (remaining, sent, signal) {
    if (now() - sent > remaining / HOLD_REFRESH_SHARE) {
      sent = now()
      remaining = (await call(this.#core, 'lock.remaining', this.toJSON(), { timeout: remaining, signal })).remaining
    }
    this.#deadline = sent + remaining
    if (this.#holding.isOver) return
    this.signal.addEventListener('abort', after(this.#deadline - now(), () => this.#expire()))
  }

  #expire () {
    this.#core.holdings.end(this.#holding, createError('no_node', `the lock ${this.path} has reached its maximum hold time`))
  }

  /** The timer may be late, for example after the event loop was blocked. */
  #checkDeadline () {
    if (this.#deadline !== Infinity && !this.#holding.isOver && now() >= this.#deadline) this.#expire()
  }

  get client () { return this.#client }
  get signal () { return this.#holding.signal }

  get held () {
    this.#checkDeadline()
    return !this.#holding.isOver && this.#holding.session.isAlive
  }

  get loss () {
    this.#checkDeadline()
    this.#holding.session?.checkDeadline()
    return this.#holding.loss ?? this.#lateLoss
  }

  async release (limits) { await waitFor(this[surrender](this.#releaseFunction), limits) }

  async use (work) {
    let result
    try {
      this.#checkLoss()
      result = await work(this)
    } catch (error) {
      if (this.#releaseFunction === 'queue.give_back') this.#failure = describe(error)
      await this.release().catch(() => {}) // the error of the work is more informative
      // Work that passed the signal on has failed because of the loss.
      if (this.loss && [error, error?.cause].includes(this.loss)) this.#checkLoss()
      throw error
    }
    await this[asyncDispose]()
    return result
  }

  async [asyncDispose] () {
    await this.release()
    this.#checkLoss()
  }

  toJSON () { return { path: this.path, token: this.token, ...(this.paths && { paths: this.paths }) } }

  [inspect.custom] (_depth, options) {
    return `${this.constructor.name} ${inspect({ ...this.toJSON(), held: this.held }, options)}`
  }

  [interrupt] (reason) { this.#holding.interrupt(reason) }

  /** Ends a grant that was exchanged for another. An older server reports the exchange like a loss. */
  [replaced] () {
    this.#core.holdings.end(this.#holding, null)
    this.#holding.loss = null
  }

  /**
   * Ends the grant with a recipe function, once: a second release would end another re-entrant hold.
   * Resolves to true if that function has ended it.
   */
  [surrender] (name) {
    if (this.#ending) return this.#ending.then(() => false)
    this.#holding.session?.checkDeadline()
    this.#checkDeadline()
    // After the loss of one of several locks, the others are still held.
    const needsCall = !this.#holding.isOver || this.#hasFailed || Boolean(this.paths && this.#holding.session)
    // The signal's listeners run before another client can acquire the grant, and may call release again.
    let send = _outcome => {}
    this.#ending = new Promise(resolve => { send = resolve })
    this.#core.holdings.end(this.#holding, null)
    send(needsCall && this.#callToEnd(name))
    return this.#ending
  }

  async #callToEnd (name) {
    const { session } = this.#holding
    try {
      if (session.isOver) return false
      if (await endGrant(this.#core, name, { ...this.toJSON(), ...(this.#failure && { error: this.#failure }) })) return true
      this.#lateLoss = deletedError(this.path)
    } catch (error) {
      if (session.isOver || this.#core.isClosed) return false // the grant ends with its session
      this.#ending = null // the application may try again
      this.#hasFailed = true
      throw error
    }
    return false
  }

  #checkLoss () {
    if (this.loss) throw lostError(this.path, this.loss)
  }
}

/**
 * Calls a function that returns a grant. Returns null if a `try` has failed.
 * @param {new (client: any, value: any, release: string) => Grant} GrantClass
 */
async function acquire (client, name, args, options, GrantClass = Grant) {
  const sent = now()
  let remaining
  const convert = value => {
    remaining = value?.remaining
    return value ? new GrantClass(client, value, RELEASE_OF.get(name)) : null
  }
  const grant = await call(client[getCore](), name, args, options, { convert })
  try {
    if (remaining !== undefined) await grant[limitHold](remaining, sent, options?.signal)
    if (grant && !grant.held) throw grant.loss ?? grant.signal.reason
  } catch (error) {
    grant.release().catch(() => {})
    throw error
  }
  return grant
}

module.exports = { Grant, acquire, lostError }
