/**
 * The state behind a Client: its connection, its current session, and everything that outlives both.
 *
 * Invariants:
 *   1. A write belongs to at most one session. When that session ends, the write fails and is never sent again.
 *   2. Reads and watches do not depend on a session.
 *   3. Sockets and timers do not keep the process alive. Only the heartbeat does, while the client is in use.
 */
'use strict'

const { nextTick } = require('./node').process
const { clearInterval, setInterval } = require('./node').timers
const { Backlog } = require('./backlog')
const { Connector } = require('./connector')
const { Dispatcher } = require('./dispatcher')
const { encodeBody, encodeWrite } = require('./encode')
const { TidelockError, createError, isRefusal, isTemporary, nameSubject } = require('./errors')
const { ClientFence } = require('./fence')
const { enclosingHoldings, outsideBlocks } = require('./guards')
const { Holdings } = require('./holdings')
const { publish } = require('./log')
const { Prefix } = require('./prefix')
const { Reporter } = require('./reporter')
const { Request, Write } = require('./request')
const { Session } = require('./session')
const { Subscriptions } = require('./subscriptions')
const { after, checkSignal, duration, now, onAbort, timedOut, waitFor } = require('./time')

const DEFAULT_TIMEOUT_MS = 10000
const RESPONSE_LIMIT_MS = 3000 // rejecting an invalid key takes a server one second
const BLOCKS_LIMIT_MS = 3000 // `close` waits so long for running blocks; the session is kept until they end
const CLOSE_LIMIT_MS = 3000
const SESSIONS_REMEMBERED = 64
const HEARTBEAT_MS = 1000
const HEARTBEATS_PER_PING = 3
const HEARTBEATS_PER_QUORUM_CHECK = 30

const closedError = () => createError('closed', 'the client was closed')

/** Gives each write its own error, which indicates whether the write may have been applied. */
const withOutcome = (error, request) => Object.assign(error, { maybeDone: request.maybeDone ?? false })

class Core {
  /** @type {Session | null} */
  session = null
  /** The ID and the timeout of the newest session, even if it has ended. */
  sessionInfo = { id: undefined, timeout: DEFAULT_TIMEOUT_MS }
  isClosed = false
  dispatcher = new Dispatcher(this)
  subscriptions = new Subscriptions(this)
  holdings = new Holdings(this)
  fence = new ClientFence(this)
  /** @type {import('./grant').Grant | undefined} Is set only in a guarded view. */
  bound = undefined
  /** @type {Set<import('./loop').Loop>} */
  loops = new Set()
  /** The IDs of this client's latest sessions. */
  sessionIds = []
  /** The memberships of abandoned joins, by their node, while later joins are in flight. */
  orphans = new Map()
  /** The releases in flight. Their outcomes may show a loss, so the session is closed after them. */
  releases = new Set()
  #closeController = new AbortController()
  #backlog = new Backlog(write => this.#send(write), () => this.#barrier())
  #connector
  #emit
  #timeout
  #reopens
  #expiryReason = null
  #sessionWaiters = new Set() // requests that wait for a session
  #opening = null
  #wantsSession = false
  #starting = null
  #closing = null
  #isStopped = false
  #refusedSince = Infinity
  #heartbeat = null
  #heartbeats = 0

  /** @param {(event: string, value?: any) => void} emit */
  constructor (options, emit) {
    this.#emit = (event, value) => outsideBlocks(() => nextTick(emit, event, value)) // listeners see no intermediate state
    this.#timeout = duration('timeout', options.timeout ?? DEFAULT_TIMEOUT_MS)
    this.#wantsSession = options.session !== false
    this.#reopens = Boolean(options.reopenSession ?? this.#wantsSession)
    if (this.#wantsSession) {
      const timeout = duration('session', options.session ?? DEFAULT_TIMEOUT_MS)
      this.sessionInfo.timeout = Math.ceil(Math.min(timeout, Number.MAX_SAFE_INTEGER))
    }
    this.leaseMs = options.lease === undefined ? undefined : Math.ceil(duration('lease', options.lease))
    this.prefix = new Prefix(options.prefix ?? '')
    this.reporter = options.telemetry ? new Reporter(this, options.telemetry) : null
    this.#connector = new Connector(this, options)
  }

  get link () { return this.#connector.link }
  get cluster () { return this.#connector.cluster }
  get founding () { return this.#connector.founding }
  get trouble () { return this.#connector.trouble }

  get closeSignal () { return this.#closeController.signal }

  get status () {
    const { link, session, isClosed } = this
    const remaining = isClosed ? 0 : session?.remaining ?? 0
    const isExpired = !remaining && Boolean(session || this.#expiryReason)
    return {
      state: isClosed ? 'closed' : isExpired ? 'expired' : link ? 'connected' : 'connecting',
      server: link && !isClosed ? this.#connector.address : '',
      session: remaining ? session.id : 0,
      sessionRemainingMs: Math.ceil(remaining),
      grants: remaining ? this.holdings.size : 0,
      lastError: link || isClosed ? '' : this.trouble,
      loops: isClosed ? [] : [...this.loops].map(loop => ({ ...loop.status }))
    }
  }

  /** The address of the last connection or attempt. */
  get server () { return this.#connector.address }

  log (level, event, fields) { publish(level, event, { server: this.server, ...fields }) }

  /** The error that a write would get now, or null. */
  get writeError () {
    if (this.isClosed) return closedError()
    if (this.session || this.#wantsSession || this.#reopens) return null
    if (this.#expiryReason) return createError('session_expired', this.#expiryReason)
    return createError('config', 'this client has no session: call openSession() first, or connect without the ' +
      'option `session: false`')
  }

  /** Returns this core as a grant's guarded view sees it. */
  view (grant) {
    return new Proxy(this, {
      get: (core, key) => key === 'bound' ? grant : typeof core[key] === 'function' ? core[key].bind(core) : core[key]
    })
  }

  startInBackground () { this.#wake() }

  /** Waits for the first connection, and for the first session if the client has sessions. */
  async start (signal) {
    const cleanups = []
    try {
      await new Promise((resolve, reject) => {
        checkSignal(signal)
        this.#starting = { resolve, reject }
        cleanups.push(onAbort(signal, reject))
        cleanups.push(after(this.#timeout, () => reject(createError('unreachable', this.trouble))))
        this.#wake()
      })
    } catch (error) {
      this.close()
      throw error
    } finally {
      this.#starting = null
      cleanups.forEach(cleanup => cleanup())
    }
  }

  /**
   * Runs a request until it has an outcome, its time limit has passed or its signal is aborted.
   * @param {Request} request
   * @param {{ timeout?: number, signal?: AbortSignal }} limits
   * @param {(result: any) => any} [convert] runs before any later message is handled, and must not throw
   */
  run (request, { timeout, signal }, convert) {
    request.prefix = this.prefix
    const outcome = new Promise((resolve, reject) => {
      checkSignal(signal)
      const ms = duration('timeout', timeout)
      if (ms === 0) throw timedOut()
      request.resolve = convert ? result => resolve(convert(result)) : resolve
      request.reject = reject
      request.hasLimit = timeout !== undefined && timeout !== null
      request.isUrgent = ms < Infinity
      if (ms < Infinity) request.onSettled(after(ms, () => this.#withdraw(request, withOutcome(timedOut(), request))))
      if (signal) request.onSettled(onAbort(signal, reason => this.#withdraw(request, reason)))
      this.submit(request)
    })
    this.reporter?.observe(request, outcome)
    return outcome.catch(error => {
      throw error instanceof TidelockError && error !== signal?.reason ? nameSubject(error, request.subject) : error
    })
  }

  submit (request) {
    if (this.isClosed && !(request.isCleanup && this.session)) return request.fail(closedError())
    if (request instanceof Write) {
      const error = request.isBare && this.fence.admit(request)
      return error ? request.fail(error) : this.#submitWrite(request)
    }
    if (!this.session) this.#wake()
    this.dispatcher.submit(request)
  }

  /** Resolves when the client has a live session, and opens one if necessary. */
  async openSession (limits) {
    checkSignal(limits.signal)
    if (this.isClosed) throw closedError()
    this.session?.checkDeadline()
    if (this.session) return
    const waiter = new Request(null)
    const opened = new Promise((resolve, reject) => Object.assign(waiter, { resolve, reject }))
    waiter.hasLimit = limits.timeout !== undefined && limits.timeout !== null
    waiter.isUrgent = duration('timeout', limits.timeout) < Infinity
    this.#awaitSession(waiter)
    await waitFor(opened, limits).finally(() => waiter.fail(null))
  }

  close (limits = {}) {
    const dismissal = this.holdings.blocks.dismissal(enclosingHoldings())
    if (!this.#closing) {
      let adopt = _outcome => {} // a listener of a grant's signal may call `close` again before `#close` returns
      this.#closing = new Promise(resolve => { adopt = resolve })
      this.fence.close()
      adopt(this.#close(limits))
    }
    return waitFor(Promise.race([this.#closing, dismissal]), limits).catch(() => {})
  }

  /** The session has become a lease, so nothing more is sent in it. */
  closeWithoutSession () {
    const closed = this.close()
    this.session?.stop()
    if (this.session) this.sessionEnded('it has become a lease', false)
    return closed
  }

  // Callbacks of the connector, the dispatcher and the session.

  get needsConnection () {
    return !this.#isStopped && (this.#isInUse || [...this.loops].some(loop => loop.status.kind === 'mirror'))
  }

  /** Whether a call with a time limit is waiting for a server. */
  get isUrgent () {
    const isUrgent = request => request.isUrgent && !request.settled
    return Boolean(this.isClosed || this.#starting) || [...this.#sessionWaiters].some(isUrgent) ||
      this.dispatcher.filter(isUrgent).length > 0
  }

  dialAgain (listener) { return this.#connector.dialAgain(listener) }

  /** With a session, an attempt must leave time for other servers. */
  get handshakeLimit () { return this.session ? this.session.timeout / 6 + 200 : RESPONSE_LIMIT_MS }

  async attach (link) { await this.session?.attach(link) }

  connected (link) {
    this.#refusedSince = Infinity
    this.holdings.connected(link)
    this.dispatcher.connected(link)
    this.session?.acknowledge()
    this.#ensureSession()
    if (!this.#wantsSession) this.#starting?.resolve()
  }

  disconnected () {
    this.session?.lifeline.close()
    this.dispatcher.disconnected()
    this.subscriptions.disconnected()
  }

  announce (event, error) {
    if (event === 'connected' || !this.isClosed) this.#emit(event, error)
  }

  /** A move would repeat `session.open`, and would restart an incomplete snapshot. */
  get canMove () {
    return !(this.isClosed || this.#opening || this.session?.isInJeopardy || this.subscriptions.isLoading)
  }

  /** The servers reject this client. That can be temporary while its credentials are being rotated. */
  refused (error) {
    this.#starting?.reject(error)
    this.#refusedSince = Math.min(this.#refusedSince, now())
    if (this.session || now() - this.#refusedSince < this.#stallLimit) return
    this.subscriptions.endAll(error)
    this.dispatcher.failAll(() => true, () => error)
    for (const waiter of this.#sessionWaiters) waiter.fail(error)
  }

  notified (name, params) {
    const isOurs = params[0] === this.session?.id
    if (name === 'session_ended' && isOurs) this.session.end('the server ended the session')
    else if (name === 'ephemeral_deleted' && isOurs) {
      this.fence.nodeDeleted(params[1], params[2])
      this.holdings.deleted(params[1], params[2], params[3])
    } else if (name === 'grant_stopping' && isOurs) this.holdings.recall(params[1], params[2])
    else this.subscriptions.notified(name, params)
  }

  /** Limits the time for which a request waits for a server, unless its session or its caller does. */
  stalled (request) {
    const needsLimit = !request.hasLimit && !request.session
    if (request.isUrgent || needsLimit) this.#connector.hurry()
    if (!needsLimit) return
    request.hasLimit = request.isUrgent = true
    request.onSettled(after(this.#stallLimit, () => {
      if (request.session) return
      const code = this.writeError?.code === 'session_expired' ? 'session_expired' : 'unreachable'
      this.#withdraw(request, createError(code, `no server completed the request (${this.trouble})`))
    }))
  }

  sessionEnded (reason, mayStillExist) {
    if (!this.isClosed) this.log('warning', 'session_expired', { session: this.session.id, cause: `session_expired: ${reason}` })
    this.session = null
    this.#expiryReason = reason
    this.#wantsSession = this.#reopens && !this.isClosed
    const error = () => this.isClosed ? closedError() : createError('session_expired', reason)
    this.fence.sessionEnded()
    this.#failWrites(error)
    // Such a session is left to expire on the servers, because closing it would skip the lock delay.
    if (mayStillExist) this.#connector.drop(new Error(this.trouble))
    if (!this.isClosed) this.#emit('expired', error())
    this.holdings.endAll(error())
    this.#ensureSession()
  }

  get #isInUse () {
    return Boolean(this.session || this.#starting || this.#wantsSession || this.isClosed) ||
      this.dispatcher.size + this.subscriptions.size + this.#sessionWaiters.size > 0
  }

  get #stallLimit () { return Math.max(this.#timeout, this.sessionInfo.timeout) }

  #withdraw (request, error) {
    request.fail(error)
    this.dispatcher.withdraw(request)
  }

  #submitWrite (write) {
    if (this.session) {
      write.session = this.session
      return this.#backlog.add(write)
    }
    const error = this.#sessionWaiters.size > 0 ? null : this.writeError
    if (error) write.fail(error)
    else this.#awaitSession(write)
  }

  #send (write) {
    if (!(write.fence || write.holding) || this.fence.prepare(write)) this.dispatcher.submit(write)
  }

  /** Sends a write without any effect. Its response follows those of all earlier calls that do not wait. */
  #barrier () {
    const write = new Write('multi', encodeWrite('multi', [[['check', '/', -1]]], {}))
    write.session = this.session
    return new Promise(resolve => this.dispatcher.submit(Object.assign(write, { resolve, reject: resolve })))
  }

  #failWrites (errorOf) {
    for (const write of this.#backlog.clear()) write.fail(errorOf())
    this.dispatcher.failAll(request => request instanceof Write, write => withOutcome(errorOf(), write))
  }

  #awaitSession (waiter) {
    this.#sessionWaiters.add(waiter)
    waiter.onSettled(() => this.#sessionWaiters.delete(waiter))
    this.stalled(waiter)
    this.#wake()
    this.#ensureSession()
  }

  #ensureSession () {
    const { link } = this
    if (!link || this.session || this.#opening || this.isClosed) return
    if (!this.#wantsSession && this.#sessionWaiters.size === 0) return
    const sentAt = now()
    const cancelLimit = link.expectResponse(RESPONSE_LIMIT_MS)
    const lease = this.leaseMs === undefined ? {} : { lease_ms: this.leaseMs }
    this.#opening = link.ask('session.open', { timeout_ms: this.sessionInfo.timeout, ...lease })
      .then(opened => this.#opened(link, new Session(this, opened, sentAt)), error => this.#openFailed(link, error))
      .finally(() => {
        cancelLimit()
        this.#opening = null
      })
  }

  #opened (link, session) {
    if (this.#isStopped) return session.stop()
    this.session = session
    this.sessionInfo = { id: session.id, timeout: session.timeout }
    this.sessionIds = [session.id, ...this.sessionIds].slice(0, SESSIONS_REMEMBERED)
    this.log('info', 'session_opened', { session: session.id })
    this.#wantsSession = false
    if (this.link !== link) this.#connector.drop(new Error('the connection changed while a new session was being opened'))
    if (this.#starting) this.#starting.resolve()
    else if (!this.isClosed) this.#emit('opened', session.id)
    for (const waiter of [...this.#sessionWaiters]) {
      this.#sessionWaiters.delete(waiter)
      if (waiter instanceof Write) this.#submitWrite(waiter)
      else waiter.succeed()
    }
  }

  /** The next connection or heartbeat tries again. */
  #openFailed (link, error) {
    if (!isRefusal(error)) return link.close(error)
    this.#starting?.reject(error)
    for (const waiter of this.#sessionWaiters) waiter.fail(error)
  }

  #wake () {
    this.#heartbeat ??= setInterval(() => this.#beat(), HEARTBEAT_MS)
    this.#heartbeat.ref()
    this.#connector.start()
  }

  /** Without a session, no renewals show whether the server is still working. */
  #beat () {
    if (this.session) return
    this.#ensureSession()
    if (this.#isInUse) return this.#checkServer()
    this.#heartbeat.unref()
    // Applications replace an expired client without closing it, so it must not keep a connection.
    if (this.#expiryReason && this.subscriptions.mirrors.size === 0) this.#rest(new Error('the client was idle'))
    else this.#checkServer()
  }

  /** A server without a quorum responds to a ping, but delivers no events. Only a read detects that. */
  #checkServer () {
    const { link } = this
    if (!link || ++this.#heartbeats % HEARTBEATS_PER_PING !== 0) return
    const cancelLimit = link.expectResponse(RESPONSE_LIMIT_MS)
    link.ask('ping').then(cancelLimit, cancelLimit)
    if (this.#heartbeats % HEARTBEATS_PER_QUORUM_CHECK === 0 && this.subscriptions.size > 0) {
      link.ask('stat', '/').catch(error => isTemporary(error) && link.close(error))
    }
  }

  #rest (reason) {
    clearInterval(this.#heartbeat)
    this.#heartbeat = null
    this.#connector.stop(reason)
  }

  /** Stops the work before it hands over the grants. If no server confirms in time, the session expires by itself. */
  async #close (limits) {
    this.session?.checkDeadline()
    this.isClosed = true
    this.#wantsSession = false
    this.#heartbeat?.ref()
    this.#connector.hurry()
    const interrupted = this.holdings.interruptAll(closedError())
    this.#closeController.abort()
    this.subscriptions.endAll(closedError())
    for (const waiter of [...this.#sessionWaiters, ...this.#backlog.clear()]) waiter.fail(closedError())
    for (const call of this.dispatcher.filter(request => request.acquires && request.mayWait && !request.settled)) {
      this.#withdraw(call, withOutcome(closedError(), call))
    }
    await this.#awaitBlocks()
    for (const holding of interrupted) holding.giveBack?.()
    const signal = limits.signal?.aborted ? undefined : limits.signal
    await waitFor(this.#closeSessions(), { timeout: limits.timeout ?? CLOSE_LIMIT_MS, signal }).catch(() => {})
    this.#isStopped = true
    this.session?.stop()
    this.session = null
    this.dispatcher.failAll(() => true, request => withOutcome(closedError(), request))
    this.#rest(new Error('the client was closed'))
  }

  /** A block that never ends must not keep the process alive. */
  async #awaitBlocks () {
    const { blocks } = this.holdings
    const cancel = after(BLOCKS_LIMIT_MS, () => {
      this.log('warning', 'close_timeout', { path: this.prefix.strip(blocks.holdings[0].path) })
      this.#heartbeat?.unref()
      blocks.stopWaiting()
    })
    await blocks.ended()
    cancel()
    this.#heartbeat?.ref()
  }

  /** The request follows the application's earlier writes, so that those are applied first. */
  async #closeSessions () {
    while (this.releases.size > 0) await Promise.allSettled(this.releases)
    const { link } = this
    if (link) await this.#opening
    // `unwatch` releases a mirror's lease, but closing the connection could discard that request.
    if (!this.session && link?.isLeased) await link.ask('ping')
    if (!this.session) return
    const request = Object.assign(new Request(encodeBody('session.close', [this.session.id])), { insists: true, hasLimit: true })
    await new Promise((resolve, reject) => this.dispatcher.submit(Object.assign(request, { resolve, reject })))
  }
}

module.exports = { Core }
