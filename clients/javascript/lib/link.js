/**
 * One connection to one server. Responses and notifications are delivered synchronously, in their order on the
 * wire, and nothing is delivered after the link has closed.
 */
'use strict'

const { nextTick } = require('./node').process
const { MessageReader, statOf } = require('./decode')
const { encodeBody } = require('./encode')
const { TidelockError, serverError, isRetryable, needsOtherServer } = require('./errors')
const { after, now, retryDelay, sleep } = require('./time')

const [RESPONSE, NOTIFICATION] = [1, 2]
const REQUEST_START = 0x9400ce // an array of four, the type 0, and the marker of a 32-bit msgid
const HEADER_BYTES = 7
const OUTPUT_BYTES = 64 << 10
const BATCH_MAX = 32 // the server starts on these requests while the application prepares more
const UPLOAD_BYTES = 32 << 10
const UPLOAD_BYTES_PER_MS_MIN = 16 // a slower link counts as dead
const RECHECK_MS = 100

/** If all addresses of a name fail, Node.js reports an AggregateError without a message. */
const withMessage = error => error.message || !error.errors
  ? error
  : Object.assign(new Error(error.errors.map(each => each.message).join(', '), { cause: error }), { code: error.code })

class Link {
  /** The number of zones, from `hello`. */
  zoneCount = 1
  /** Whether a mirror has requested a lease. */
  isLeased = false
  /** Why the link has closed, or null while it is open. */
  error = null
  /** Equal only for the same user and the same history of data. It is empty until the server is accepted. */
  origin = []
  /** The bytes in each direction. */
  received = 0
  written = 0
  #delivered = 0 // the bytes that a response has shown to have reached the server
  #heardAt = 0
  #socket
  #listener
  #callbacks = new Map()
  #msgid = 0
  #closeReason = null
  #output = Buffer.alloc(0)
  #flushed = 0
  #filled = 0
  #batched = 0

  /**
   * @param {import('node:net').Socket} socket
   * @param {{ notified (link: Link, name: string, params: any[]): void, closed (link: Link): void }} listener
   */
  constructor (socket, listener) {
    this.#socket = socket
    this.#listener = listener
    const reader = new MessageReader()
    const receive = this.#receive.bind(this)
    socket.setNoDelay(true).unref()
    socket.on('error', error => this.close(this.#closeReason ?? withMessage(error)))
    socket.on('close', () => this.close(this.#closeReason ?? new Error('the server closed the connection')))
    socket.on('data', chunk => {
      this.received += chunk.length
      this.#heardAt = now()
      try {
        reader.push(chunk, receive)
      } catch (cause) {
        this.close(new Error(`the server sent an invalid message (${cause.message})`, { cause }))
      }
    })
  }

  /**
   * Sends a request. Requests of one event-loop turn are written in batches.
   * @param {Uint8Array} body
   * @param {Uint8Array | null} tail the rest of the body
   * @param {(error: any, result?: any, size?: number) => void} callback gets a TidelockError only from the server
   */
  send (body, tail, callback) {
    if (this.error) return callback(this.#lost())
    const size = HEADER_BYTES + body.length + (tail?.length ?? 0)
    if (this.#filled + size > this.#output.length) {
      this.#flush()
      this.#output = Buffer.allocUnsafe(Math.max(size, OUTPUT_BYTES))
      this.#flushed = this.#filled = 0
    }
    if (this.#filled === this.#flushed) nextTick(this.#flush)
    this.#callbacks.set(this.#nextMsgid(), callback)
    this.#output.writeUIntBE(REQUEST_START, this.#filled, 3)
    this.#output.writeUInt32BE(this.#msgid, this.#filled + 3)
    this.#output.set(body, this.#filled + HEADER_BYTES)
    if (tail) this.#output.set(tail, this.#filled + HEADER_BYTES + body.length)
    this.#filled += size
    this.written += size
    if (++this.#batched === BATCH_MAX) this.#flush()
  }

  /** Sends a request once. */
  ask (method, ...params) {
    return new Promise((resolve, reject) => {
      const { written } = this
      this.send(encodeBody(method, params), null, (error, result) => {
        this.confirm(written)
        return error ? reject(error) : resolve(result)
      })
    })
  }

  /** A response shows that the server has read so many bytes. */
  confirm (written) { this.#delivered = Math.max(this.#delivered, written) }

  /** Whether a request may still be waiting behind others in the network's buffers. */
  get isUploading () { return this.written - this.#delivered >= UPLOAD_BYTES }

  /**
   * Closes the link once it has been silent for `ms`, unless the returned function is called first. A response may
   * be behind other data, so arriving bytes restart the wait, and an upload extends it by up to `allowance()`.
   */
  expectResponse (ms, allowance = () => Infinity) {
    const check = () => {
      const upload = this.isUploading ? (this.written - this.#delivered) / UPLOAD_BYTES_PER_MS_MIN : 0
      if (now() < Math.max(began, this.#heardAt) + ms + Math.min(upload, allowance())) cancel = after(RECHECK_MS, check)
      else this.close(new Error('the server stopped responding'))
    }
    const began = now()
    let cancel = after(ms, check)
    return () => cancel()
  }

  /** Retries a request for as long as this link lasts, even after a persistent rejection. */
  async insist (method, ...params) {
    while (true) {
      try {
        return await this.ask(method, ...params)
      } catch (error) {
        if (!(error instanceof TidelockError) || !isRetryable(error)) throw error
        if (needsOtherServer(error)) this.close(error)
        else await sleep(retryDelay(error))
      }
    }
  }

  /** Like `insist`, for a request whose result and errors do not matter. */
  post (method, ...params) { this.insist(method, ...params).catch(() => {}) }

  close (error) {
    if (this.error) return
    this.error = error
    this.#socket.destroy()
    this.#listener.closed(this)
    const lost = this.#lost()
    for (const callback of this.#callbacks.values()) callback(lost)
    this.#callbacks.clear()
  }

  #lost () { return new Error(this.error.message, { cause: this.error }) }

  /** After 2^30 requests the numbers start again, and skip the calls that are still waiting. */
  #nextMsgid () {
    do this.#msgid = this.#msgid % 0x3fffffff + 1
    while (this.#callbacks.has(this.#msgid))
    return this.#msgid
  }

  #flush = () => {
    if (this.error || this.#flushed === this.#filled) return
    this.#socket.write(this.#output.subarray(this.#flushed, this.#filled))
    this.#flushed = this.#filled
    this.#batched = 0
  }

  #receive (message, size) {
    if (this.error) return
    if (message[0] === RESPONSE) {
      const [, msgid, error, result] = message
      const callback = this.#callbacks.get(msgid)
      this.#callbacks.delete(msgid)
      if (result?.stat) result.stat = statOf(result.stat)
      callback?.(error && serverError(error), result, size)
    } else if (message[0] !== NOTIFICATION) {
      throw new Error('the server does not use Tidelock\'s protocol (MessagePack-RPC): check the port in ' +
        'the server address')
    } else if (message[1] === 'closing') {
      this.#closeReason = new Error(message[2][0]) // an error response may still follow
    } else {
      this.#listener.notified(this, message[1], message[2])
    }
  }
}

module.exports = { Link }
