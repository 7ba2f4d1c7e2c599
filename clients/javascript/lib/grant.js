/** Grants: what a session holds until it releases it or loses it. */
'use strict'

const { inspect } = require('node:util')
const { createError } = require('./errors')
const { deletedError } = require('./holdings')
const { RELEASE_OF, call, endGrant } = require('./operations')
const { asyncDispose, getCore, interrupt, replaced, surrender } = require('./symbols')
const { waitFor } = require('./time')

const lostError = (path, cause) => createError('lock_lost', `the grant ${path} was lost (${cause.message})`, undefined, { cause })

class Grant {
  #client
  #core
  #holding
  #releaseFunction
  #ending = null
  #hasFailed = false
  #lateLoss = null // a loss that only the response to the release has shown

  /**
   * @param {import('./client').Client} client
   * @param {{ path: string, token: number }} grant the result of a recipe function
   * @param {string} releaseFunction
   */
  constructor (client, { path, token }, releaseFunction) {
    this.path = path
    this.token = token
    this.#client = client
    this.#core = client[getCore]()
    this.#releaseFunction = releaseFunction
    this.#holding = this.#core.holdings.add(path, token)
  }

  get client () { return this.#client }
  get held () { return !this.#holding.isOver && this.#holding.session.isAlive }
  get signal () { return this.#holding.signal }

  get loss () {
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

  toJSON () { return { path: this.path, token: this.token } }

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
    const needsCall = !this.#holding.isOver || this.#hasFailed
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
      if (await endGrant(this.#core, name, this.toJSON())) return true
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
  const convert = value => value ? new GrantClass(client, value, RELEASE_OF.get(name)) : null
  const grant = await call(client[getCore](), name, args, options, { convert })
  if (grant && !grant.held) throw grant.loss ?? grant.signal.reason
  return grant
}

module.exports = { Grant, acquire, lostError }
