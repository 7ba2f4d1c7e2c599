/**
 * Keeps the waiting calls that exceed a session's limit in the client.
 *
 * Invariants:
 *   1. A call is held back only behind a call that waits for the same thing, so the waiters of one lock never
 *      delay another lock or a release.
 *   2. Later writes overtake a call only if it is known to wait. An application's own function may not wait at all.
 */
'use strict'

const { Fifo } = require('./fifo')
const { WAITING_CALLS_MAX } = require('./session')

const ACTIVE_MAX = WAITING_CALLS_MAX - 256 // leaves room for calls that wait for something else

class Backlog {
  #submit
  #barrier
  #lines = new Map()
  #active = 0
  #queue = new Fifo() // a call that may or may not wait, and all later writes
  #isProbing = false

  /**
   * @param {(write: import('./request').Write) => void} submit
   * @param {() => Promise<void>} barrier resolves when the servers have run all submitted writes
   */
  constructor (submit, barrier) {
    this.#submit = submit
    this.#barrier = barrier
  }

  add (write) {
    if (write.waitKey === undefined && this.#queue.length === 0 && !write.awaited) return this.#submit(write)
    write.awaited?.then(() => {
      write.awaited = undefined
      this.#drain()
    })
    this.#queue.push(write)
    this.#drain()
  }

  /** Removes and returns the writes that are held back. */
  clear () {
    const writes = []
    for (const held of [this.#queue, ...[...this.#lines.values()].map(line => line.held)]) {
      while (held.length > 0) writes.push(held.shift())
    }
    return writes
  }

  #hasRoom (line) { return line.active === 0 || this.#active < ACTIVE_MAX }

  #drain () {
    while (this.#queue.length > 0) {
      const write = this.#queue.first
      if (write.awaited) return
      const line = this.#lines.get(write.waitKey)
      if (line && !write.settled && !line.waits && !this.#hasRoom(line)) return this.#probe(line)
      this.#queue.shift()
      if (write.waitKey !== undefined) this.#line(write)
      else if (!write.settled) this.#submit(write)
    }
  }

  /** Calls that a later write has passed on the servers are waiting. */
  #probe (line) {
    if (this.#isProbing) return
    this.#isProbing = true
    const { settled } = line
    this.#barrier().then(() => {
      this.#isProbing = false
      line.waits ||= line.settled === settled
      this.#drain()
    })
  }

  #line (write) {
    const line = this.#lines.get(write.waitKey) ?? { active: 0, settled: 0, waits: write.acquires, held: new Fifo() }
    this.#lines.set(write.waitKey, line)
    line.held.push(write)
    this.#advance(write.waitKey, line)
  }

  #advance (key, line) {
    while (line.held.length > 0 && this.#hasRoom(line)) {
      const write = line.held.shift()
      if (!write.settled) this.#activate(write, line)
    }
    if (line.active === 0) this.#lines.delete(key)
  }

  #activate (write, line) {
    line.active++
    this.#active++
    write.onSettled(() => {
      line.settled++
      // The delay lets a signal cancel all of its calls before any of them is replaced.
      Promise.resolve().then(() => {
        line.active--
        this.#active--
        this.#advance(write.waitKey, line)
        this.#drain()
      })
    })
    this.#submit(write)
  }
}

module.exports = { Backlog }
