/** Tracks the grants of the current session, and ends each one as soon as its node is known to be gone. */
'use strict'

const { createError, endsSession, isRefusal } = require('./errors')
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
  subscriptions = new Map() // by path
  /** Whether another grant of this client may have the same node, and release it. */
  isShared = false
  /** While a call is about to delete the node: whether the node is already gone. */
  conversion = null
  /** Whether such a call has failed. If the caller abandoned it, it can still delete the node. */
  mayBeConverted = false
  /** @type {(() => void) | null} Returns a claim's item without using an attempt. */
  giveBack = null
  cancelDeadline = null
  /** Where the grant was acquired. It is set only if there is a telemetry hook. */
  origin = null
  #controller = null // created on demand, because aborting is expensive

  constructor (session, paths, token) {
    this.session = session
    this.paths = paths
    this.path = paths[0]
    this.token = token
  }

  get signal () {
    this.#controller ??= new AbortController()
    if (this.isOver) this.#abort()
    return this.#controller.signal
  }

  /** Aborts the signal although the grant is still held. */
  interrupt (reason) {
    this.#controller ??= new AbortController()
    this.#controller.abort(reason)
  }

  end (loss) {
    this.isOver = true
    this.loss = loss
    this.cancelDeadline?.()
    if (this.#controller) this.#abort()
  }

  #abort () {
    if (!this.#controller.signal.aborted) this.#controller.abort(this.loss ?? releasedError(this.path))
  }
}

class Holdings {
  #core
  #all = new Set()
  #byNode = new Map()
  #unchecked = []
  #inBlocks = new Set() // the holdings under which application code is running, even if they are lost
  #blocksEnded = null

  /** @param {import('./core').Core} core */
  constructor (core) { this.#core = core }

  get size () { return this.#all.size }

  has (path, token) { return this.#byNode.has(`${token}${path}`) }

  add (paths, token) {
    const { session, isClosed } = this.#core
    const holding = new Holding(session, paths, token)
    if (isClosed || !session) {
      holding.end(this.#core.writeError ?? createError('session_expired', 'the session has ended'))
      return holding
    }
    this.#all.add(holding)
    for (const path of paths) {
      this.#byNode.set(`${token}${path}`, (this.#byNode.get(`${token}${path}`) ?? new Set()).add(holding))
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
    for (const subscription of holding.subscriptions.values()) this.#core.subscriptions.remove(subscription)
    holding.origin?.ended()
    if (loss) this.#log(holding, loss)
    holding.end(loss)
  }

  /** Also corrects an end that seemed to be the holder's own. */
  lose (holding, loss) {
    if (!holding.isOver) return this.end(holding, loss)
    if (!holding.loss) this.#log(holding, holding.loss = loss)
  }

  endAll (loss) { [...this.#all].forEach(holding => this.end(holding, loss)) }

  enter (holding) { this.#inBlocks.add(holding) }

  leave (holding) {
    if (this.#inBlocks.delete(holding) && this.#inBlocks.size === 0) this.#blocksEnded?.()
  }

  /** Ends all holdings, and returns those that had a running block. */
  interruptAll (loss) {
    const interrupted = [...this.#inBlocks].filter(holding => !holding.isOver)
    this.endAll(loss)
    return interrupted
  }

  /** Resolves when no block is running, or after `ms` to a holding whose block still is. */
  async awaitBlocks (ms) {
    let cancel = () => {}
    if (this.#inBlocks.size > 0) await new Promise(resolve => { cancel = after(ms, this.#blocksEnded = resolve) })
    cancel()
    return this.#inBlocks.values().next().value
  }

  deleted (path, token, byOwner) {
    for (const holding of [...this.#byNode.get(`${token}${path}`) ?? []]) {
      // Other code of this client must not end a block or a membership unnoticed.
      const isOwn = !holding.conversion && !holding.mayBeConverted && !this.#inBlocks.has(holding) && !holding.isShared
      if (byOwner && isOwn) this.end(holding, null)
      else if (byOwner) this.#vanished(holding, path)
      else this.end(holding, deletedError(path))
    }
  }

  /** Notifications are not repeated, so each connection checks every grant. */
  connected (link) { [...this.#all].forEach(holding => this.#watch(holding, link)) }

  #log ({ path: fullPath, token, origin }, loss) {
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

  #watch (holding, link) {
    for (const path of holding.paths) {
      if (link.features.has('grant_watch')) this.#watchGrant(holding, path, link)
      else this.#watchNode(holding, path)
    }
  }

  #watchGrant (holding, path, link) {
    link.insist('grant.watch', holding.session.id, path, holding.token).then(state => {
      if (!state.held) this.#vanished(holding, path)
    }, error => {
      if (endsSession(error)) holding.session.end(error.message)
      else if (isRefusal(error)) this.#watchNode(holding, path)
    })
  }

  /** Older servers offer only an ordinary watch. If the user may not read the node, only the session is tracked. */
  #watchNode (holding, path) {
    if (holding.subscriptions.has(path) || holding.isOver) return
    const lose = () => this.#vanished(holding, path)
    const subscription = {
      path,
      options: () => ({}),
      armed: ({ stat }) => stat?.czxid === holding.token && stat.ephemeralOwner === holding.session.id ? null : lose(),
      event: kind => kind === 'deleted' && lose(),
      end () {}
    }
    holding.subscriptions.set(path, subscription)
    this.#core.subscriptions.add(subscription)
  }
}

module.exports = { Holdings, deletedError, releasedError }
