/** Tracks the grants of the current session, and ends each one as soon as its node is known to be gone. */
'use strict'

const { Blocks } = require('./blocks')
const { createError, endsSession } = require('./errors')
const { outsideBlocks } = require('./guards')
const { after } = require('./time')

const CHECK_DELAY_MS = 10 // a grant that is held more briefly needs no request for its check

const deletedError = path => createError('no_node', `the node ${path} was deleted, so this client no longer holds ` +
  'the lock or other grant')
const releasedError = path => createError('released', `this client released the lock or other grant ${path}`)

/** The state of one grant. Re-entrant grants have separate holdings with the same paths and token. */
class Holding {
  isOver = false
  /** Why the grant was lost, or null if it is held or was released. */
  loss = null
  /** The grant that has replaced this one, in an upgrade or a downgrade. */
  successor = null
  /** Whether another grant of this client may have the same node, and release it. */
  isShared = false
  /** Whether a block guards the writes under the grant. */
  isScoped = false
  /** Whether its holder was asked to hand it over. */
  isRecalled = false
  /** @type {Promise<unknown> | null} A release without a response, which may show a loss. */
  ending = null
  /** While a call is about to delete the node: whether the node is already gone. */
  conversion = null
  /** Whether such a call has failed. If the caller abandoned it, it can still delete the node. */
  mayBeConverted = false
  /** @type {(() => void) | null} Returns a claim's item without using an attempt. */
  giveBack = null
  /** Of the maximum hold time, or of a claim's lease. */
  deadline = Infinity
  cancelDeadline = null
  /** Where the grant was acquired. It is set only if there is a telemetry hook. */
  origin = null
  #controller = null // created on demand, because aborting is expensive
  #stopper = null // likewise

  constructor (session, path, paths, token) {
    this.session = session
    this.paths = paths
    this.path = path
    this.token = token
  }

  /** Whether its holder is known to have ended it voluntarily. */
  get isReleased () { return this.isOver && !(this.ending || this.loss || this.isRecalled) }

  get signal () {
    this.#controller ??= new AbortController()
    if (this.isOver) this.#abort()
    return this.#controller.signal
  }

  get stopping () {
    if (this.isOver) this.stop(this.signal.reason)
    return (this.#stopper ??= new AbortController()).signal
  }

  stop (reason) { outsideBlocks(() => (this.#stopper ??= new AbortController()).abort(reason)) }

  /** Aborts both signals, even if the grant is still held. */
  interrupt (reason) {
    this.#controller ??= new AbortController()
    outsideBlocks(() => this.#controller.abort(reason))
    if (this.#stopper || !this.isOver) this.stop(reason)
  }

  end (loss) {
    this.isOver = true
    this.loss = loss
    this.cancelDeadline?.()
    if (this.#controller || this.#stopper) this.#abort()
  }

  #abort () {
    if (!this.#controller?.signal.aborted) this.interrupt(this.loss ?? releasedError(this.path))
  }
}

class Holdings {
  blocks = new Blocks()
  #core
  #all = new Set()
  #byNode = new Map()
  #unchecked = []
  #subscribed = {}

  /** @param {import('./core').Core} core */
  constructor (core) { this.#core = core }

  get size () { return this.#all.size }

  has (path, token) { return this.#byNode.has(`${token}${path}`) }

  add (path, paths, token) {
    const { session, isClosed } = this.#core
    const holding = new Holding(session, path, paths, token)
    if (isClosed || !session) {
      holding.end(this.#core.writeError ?? createError('session_expired', 'the session has ended'))
      return holding
    }
    this.#all.add(holding)
    for (const each of paths) {
      this.#byNode.set(`${token}${each}`, (this.#byNode.get(`${token}${each}`) ?? new Set()).add(holding))
    }
    if (this.#unchecked.push(holding) === 1) after(CHECK_DELAY_MS, () => this.#checkNew())
    return holding
  }

  /** @param {Error | null} loss null for a release */
  end (holding, loss) {
    if (!this.#all.delete(holding)) return
    for (const path of holding.paths) {
      const sharers = this.#byNode.get(`${holding.token}${path}`)
      if (sharers?.delete(holding) && sharers.size === 0) this.#byNode.delete(`${holding.token}${path}`)
    }
    holding.origin?.ended()
    if (loss) this.#noteLoss(holding, loss)
    else this.#core.fence.grants.delete(holding)
    holding.end(loss)
  }

  /** Also corrects an end that seemed to be the holder's own. */
  lose (holding, loss) {
    if (!holding.isOver) return this.end(holding, loss)
    if (!holding.loss) this.#noteLoss(holding, holding.loss = loss)
  }

  endAll (loss) { [...this.#all].forEach(holding => this.end(holding, loss)) }

  /** Ends all holdings, and returns those that had a running block. */
  interruptAll (loss) {
    const interrupted = this.blocks.holdings.filter(holding => !holding.isOver)
    this.endAll(loss)
    return interrupted
  }

  deleted (path, token, byOwner) {
    for (const holding of [...this.#byNode.get(`${token}${path}`) ?? []]) {
      // Other code of this client must not end a block or a membership unnoticed.
      const isOwn = !holding.conversion && !holding.mayBeConverted && !this.blocks.has(holding) && !holding.isShared
      if (byOwner && isOwn) this.end(holding, null)
      else if (byOwner) this.#vanished(holding, path)
      else this.end(holding, deletedError(path))
    }
  }

  recall (path, token) {
    for (const holding of [...this.#byNode.get(`${token}${path}`) ?? []]) {
      holding.isRecalled = true
      holding.stop(createError('cancelled', `the holder of ${path} was asked to stop`))
    }
  }

  /** Makes the server report the deletions of the session's ephemeral nodes. */
  subscribe (path, token) {
    const { link, session } = this.#core
    if (!link || !session || (this.#subscribed.link === link && this.#subscribed.session === session)) return
    this.#subscribed = { link, session }
    link.insist('grant.watch', session.id, path, token).catch(() => {})
  }

  /** Notifications are not repeated, so each connection checks every grant. */
  connected (link) { [...this.#all].forEach(holding => this.#watch(holding, link)) }

  #noteLoss ({ path: fullPath, token, origin }, loss) {
    this.#core.fence.nextLoss = -Infinity
    const path = this.#core.prefix.strip(fullPath)
    origin?.lost(loss)
    this.#core.log(loss.code === 'closed' ? 'info' : 'warning', 'grant_lost', { path, token, cause: loss.message })
  }

  #vanished (holding, path) {
    if (holding.conversion) holding.conversion.isGone = true
    else this.end(holding, deletedError(path))
  }

  #checkNew () {
    const links = [this.#core.link, this.#core.session?.lifeline.ready].filter(Boolean)
    for (const holding of this.#unchecked.splice(0)) {
      if (!holding.isOver) links.forEach(link => this.#watch(holding, link))
    }
  }

  /** After an error, such as a missing permission to watch, only the session is tracked. */
  #watch (holding, link) {
    for (const path of holding.paths) {
      link.insist('grant.watch', holding.session.id, path, holding.token).then(state => {
        if (!state.held) this.#vanished(holding, path)
      }, error => endsSession(error) && holding.session.end(error.message))
    }
  }
}

module.exports = { Holdings, deletedError, releasedError }
