/** One session, from its opening to its end: renewal, the local deadline, sequence numbers and grants. */
'use strict'

const { endsSession, isRefusal } = require('./errors')
const { Lifeline } = require('./lifeline')
const { after, now } = require('./time')

// Limits for the results that no write has acknowledged. The overhead also limits their number.
const ACK_SOON_BYTES = 8 << 10
const ACK_NOW_BYTES = 1 << 20
const RESULT_OVERHEAD_BYTES = 128
const ACK_DELAY_MS = 100
const ACK_EXCEPTIONS_MAX = 8192
const WAITING_CALLS_MAX = 4096

class Session {
  isOver = false
  #owner
  #secret
  #deadline = 0
  #cancelDeadline = null
  #cancelRenewal = null
  #cancelAck = null
  #seq = 0
  #open = new Set() // the seq of each write without a final response, in ascending order
  #lowestOpen = 1
  #highestAnswered = 0
  #unackedBytes = 0

  /**
   * @param {import('./core').Core} owner
   * @param {{ id: number, secret: Buffer, timeout_ms: number }} opened the response to session.open
   * @param {number} sentAt
   */
  constructor (owner, opened, sentAt) {
    this.#owner = owner
    this.#secret = opened.secret
    this.id = opened.id
    this.timeout = opened.timeout_ms
    this.lifeline = new Lifeline(owner, this)
    this.#renewed(sentAt)
  }

  /** Compares the clock itself, because timers are late after the process was paused. */
  get isAlive () { return !this.isOver && now() < this.#deadline }

  get remaining () { return this.isOver ? 0 : Math.max(0, this.#deadline - now()) }

  get isInJeopardy () { return this.#deadline - now() < this.timeout / 2 }

  get isOverCallLimit () { return this.#open.size > WAITING_CALLS_MAX }

  checkDeadline () {
    if (!this.isAlive) this.#expire()
  }

  /** Attaches the session to a new link, or ends it if the servers have. */
  async attach (link) {
    const sentAt = now()
    try {
      await link.ask('session.attach', this.id, this.#secret)
      this.#renewed(sentAt)
    } catch (error) {
      if (!endsSession(error)) throw error
      this.end(error.message)
    }
  }

  attachAuxiliary (link) { return link.ask('session.attach', this.id, this.#secret, { auxiliary: true }) }

  /** @param {boolean} [mayStillExist] whether the servers may still have the session */
  end (reason, mayStillExist = false) {
    if (this.isOver) return
    this.stop()
    this.#owner.sessionEnded(reason, mayStillExist)
  }

  stop () {
    this.isOver = true
    this.#cancelDeadline()
    this.#cancelRenewal()
    this.#cancelAck?.()
    this.lifeline.close()
  }

  /** Returns the seq of a new write. */
  begin () {
    this.#open.add(++this.#seq)
    return this.#seq
  }

  /** Returns the `ack` option of a write that is about to be sent. */
  ack () {
    while (!this.#open.has(this.#lowestOpen)) this.#lowestOpen++
    if (this.#lowestOpen > this.#highestAnswered) this.#unackedBytes = 0
    return this.#lowestOpen - 1
  }

  finish (write, responseBytes) {
    this.#open.delete(write.seq)
    this.#highestAnswered = Math.max(this.#highestAnswered, write.seq)
    this.#unackedBytes += RESULT_OVERHEAD_BYTES + responseBytes
    if (this.#unackedBytes >= ACK_NOW_BYTES) this.acknowledge()
    // The next write usually makes a separate request unnecessary.
    if (this.#unackedBytes >= ACK_SOON_BYTES) this.#cancelAck ??= after(ACK_DELAY_MS, () => this.acknowledge())
  }

  /** Lets the servers drop the results that follow a waiting call or the last write. */
  acknowledge () {
    this.#cancelAck?.()
    this.#cancelAck = null
    const { link } = this.#owner
    if (this.#unackedBytes < ACK_SOON_BYTES || !link) return
    this.#unackedBytes = 0
    const waiting = [...this.#open].filter(seq => seq < this.#highestAnswered)
    const through = waiting.length > ACK_EXCEPTIONS_MAX ? waiting[ACK_EXCEPTIONS_MAX] - 1 : this.#highestAnswered
    link.insist('session.ack', this.id, through, waiting.slice(0, ACK_EXCEPTIONS_MAX)).catch(error => {
      if (!isRefusal(error)) this.#unackedBytes += ACK_SOON_BYTES // the next link repeats it
    })
  }

  #expire () { this.end(`the session was not renewed within ${this.timeout} ms (${this.#owner.trouble})`, true) }

  /**
   * The session lives for one timeout from the moment when its last successful renewal was sent. A late response
   * must not revive it: `held` may already have been false.
   */
  extend (sentAt) {
    if (this.#deadline) this.checkDeadline()
    if (this.isOver || sentAt + this.timeout <= this.#deadline) return
    this.#deadline = sentAt + this.timeout
    this.#cancelDeadline?.()
    this.#cancelDeadline = after(this.#deadline - now(), () => this.#expire())
  }

  #renewed (sentAt) {
    this.extend(sentAt)
    this.#cancelRenewal?.()
    if (!this.isOver) this.#cancelRenewal = after(this.#deadline - this.timeout * 2 / 3 - now(), () => this.#renew())
  }

  /** Without a link there is nothing to do, because the next attachment also renews the session. */
  async #renew () {
    const { link } = this.#owner
    if (!link) return
    const sentAt = now()
    const cancelLimit = link.expectResponse(this.timeout / 6, () => this.lifeline.allowanceFor(link))
    const unwatch = this.lifeline.watchRenewal(link)
    try {
      await link.insist('session.renew', this.id)
      this.#renewed(sentAt)
    } catch (error) {
      if (endsSession(error)) this.end(error.message)
      else link.close(error)
    } finally {
      cancelLimit()
      unwatch()
    }
  }
}

module.exports = { Session, WAITING_CALLS_MAX }
