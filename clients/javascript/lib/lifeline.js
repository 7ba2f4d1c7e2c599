/** A second connection, which carries renewals and loss notifications past bulk data. */
'use strict'

const { endsSession, isRefusal } = require('./errors')
const { after, now } = require('./time')

const DOWNLOAD_BYTES = 4 << 10 // so much ahead of a late renewal shows that the link is slow
const CHECK_MS = 100
const RETRY_MS = 1000

class Lifeline {
  /** The link, once the session is attached to it. */
  ready = null
  #core
  #session
  #link = null
  #rejectedFor = null // the main link whose server has rejected a second one
  #retryAt = 0
  #punctual = 0 // consecutive renewals on the main link that were not late
  #cancelTimer = null

  /**
   * @param {import('./core').Core} core
   * @param {import('./session').Session} session
   */
  constructor (core, session) {
    this.#core = core
    this.#session = session
  }

  /** The extra time that an upload gets. Only the lifeline shows that the server is not frozen. */
  allowanceFor (main) {
    return this.#link ? Infinity : this.#isSupported(main) ? 0 : this.#session.timeout / 3
  }

  /** Watches a renewal on the main link. Returns the function to call when it has ended. */
  watchRenewal (main) {
    const { received } = main
    const late = () => {
      this.#punctual = -1
      cancel = after(CHECK_MS, late)
      const isSlow = main.received - received >= DOWNLOAD_BYTES || main.isUploading
      if (isSlow && this.#session.isAlive && !this.#link && this.#isSupported(main) && now() >= this.#retryAt) this.#open(main)
    }
    let cancel = after(Math.min(this.#session.timeout / 12, 1000), late)
    return () => {
      cancel()
      if (++this.#punctual >= 2) this.close()
    }
  }

  close () { this.#link?.close(new Error('the second connection is no longer needed')) }

  notified (_link, name, params) {
    if (['session_ended', 'ephemeral_deleted', 'grant_stopping'].includes(name)) this.#core.notified(name, params)
  }

  closed () {
    this.#cancelTimer?.()
    this.#link = this.ready = null
    this.#retryAt = now() + RETRY_MS
  }

  #isSupported (main) { return this.#rejectedFor !== main }

  #open (main) {
    const { link, greeted } = this.#core.dialAgain(this)
    this.#link = link
    this.#renew(main, link, () => greeted.then(() => this.#session.attachAuxiliary(link)))
  }

  async #renew (main, link, send) {
    const sentAt = now()
    this.#cancelTimer = after(this.#core.handshakeLimit, () => this.close())
    try {
      await send()
    } catch (error) {
      return this.#failed(main, link, error)
    }
    if (link.error) return
    this.#cancelTimer()
    this.#cancelTimer = after(sentAt + this.#session.timeout / 3 - now(),
      () => this.#renew(main, link, () => link.ask('session.renew', this.#session.id)))
    this.#session.extend(sentAt)
    if (this.ready || link.error) return
    this.ready = link
    this.#core.holdings.connected(link)
  }

  #failed (main, link, error) {
    link.close(error)
    if (endsSession(error)) this.#session.end(error.message)
    else if (error.code === 'no_quorum' || error.code === 'stopping') main.close(error)
    else if (isRefusal(error)) this.#rejectedFor = main
  }
}

module.exports = { Lifeline }
