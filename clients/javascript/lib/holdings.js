/** Tracks the grants of the current session, and ends each one as soon as its node is known to be gone. */
'use strict'

const { createError, endsSession, isRefusal } = require('./errors')
const { after } = require('./time')

const CHECK_DELAY_MS = 10 // a grant that is held more briefly needs no request for its check

const deletedError = path => createError('no_node', `the node ${path} was deleted, so this client no longer holds ` +
  'the lock or other grant')

/** The state of one grant. Re-entrant grants have separate holdings with the same path and token. */
class Holding {
  isOver = false
  /** Why the grant was lost, or null if it is held or was released. */
  loss = null
  subscription = null
  #controller = null // created on demand, because aborting is expensive

  constructor (session, path, token) {
    this.session = session
    this.path = path
    this.token = token
    this.key = `${token}${path}`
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
    if (this.#controller) this.#abort()
  }

  #abort () {
    if (this.#controller.signal.aborted) return
    this.#controller.abort(this.loss ?? createError('released', `this client released the lock or other grant ${this.path}`))
  }
}

class Holdings {
  #core
  #byKey = new Map()
  #unchecked = []

  /** @param {import('./core').Core} core */
  constructor (core) { this.#core = core }

  add (path, token) {
    const { session, isClosed } = this.#core
    const holding = new Holding(session, path, token)
    if (isClosed || !session) {
      holding.end(this.#core.writeError ?? createError('session_expired', 'the session has ended'))
      return holding
    }
    if (!this.#byKey.has(holding.key)) this.#byKey.set(holding.key, new Set())
    this.#byKey.get(holding.key).add(holding)
    if (this.#unchecked.push(holding) === 1) after(CHECK_DELAY_MS, () => this.#checkNew())
    return holding
  }

  /** @param {Error | null} loss null for a release */
  end (holding, loss) {
    if (holding.isOver) return
    const sharers = this.#byKey.get(holding.key)
    sharers.delete(holding)
    if (sharers.size === 0) this.#byKey.delete(holding.key)
    if (holding.subscription) this.#core.subscriptions.remove(holding.subscription)
    holding.end(loss)
  }

  endAll (loss) { this.#all().forEach(holding => this.end(holding, loss)) }

  releaseAll () { this.endAll(null) }

  deleted (path, token, byOwner) {
    for (const holding of this.#byKey.get(`${token}${path}`) ?? []) this.end(holding, byOwner ? null : deletedError(path))
  }

  /** Notifications are not repeated, so each connection checks every grant. */
  connected (link) { this.#all().forEach(holding => this.#watch(holding, link)) }

  #all () { return [...this.#byKey.values()].flatMap(sharers => [...sharers]) }

  #checkNew () {
    const { link } = this.#core
    for (const holding of this.#unchecked.splice(0)) {
      if (link && !holding.isOver) this.#watch(holding, link)
    }
  }

  #watch (holding, link) {
    if (!link.features.has('grant_watch')) return this.#watchNode(holding)
    link.insist('grant.watch', holding.session.id, holding.path, holding.token).then(state => {
      if (!state.held) this.end(holding, deletedError(holding.path))
    }, error => {
      if (endsSession(error)) holding.session.end(error.message)
      else if (isRefusal(error)) this.#watchNode(holding)
    })
  }

  /** Older servers offer only an ordinary watch. If the user may not read the node, only the session is tracked. */
  #watchNode (holding) {
    if (holding.subscription || holding.isOver) return
    const lose = () => this.end(holding, deletedError(holding.path))
    holding.subscription = {
      path: holding.path,
      options: () => ({}),
      armed: ({ stat }) => stat?.czxid === holding.token && stat.ephemeralOwner === holding.session.id ? null : lose(),
      event: kind => kind === 'deleted' && lose(),
      end () {}
    }
    this.#core.subscriptions.add(holding.subscription)
  }
}

module.exports = { Holdings, deletedError }
