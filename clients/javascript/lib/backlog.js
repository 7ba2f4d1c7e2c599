/**
 * Keeps the waiting calls that exceed a session's limit in the client. A call is held back only behind a call that
 * waits for the same thing, so a crowd at one lock never delays another lock or a release.
 */
'use strict'

const { Fifo } = require('./fifo')
const { WAITING_CALLS_MAX } = require('./session')

const ACTIVE_MAX = WAITING_CALLS_MAX - 256 // leaves room for calls that wait for something else

class Backlog {
  #submit
  #lines = new Map()
  #active = 0

  /** @param {(write: import('./request').Write) => void} submit */
  constructor (submit) { this.#submit = submit }

  add (write) {
    if (!this.#lines.has(write.waitKey)) this.#lines.set(write.waitKey, { active: 0, held: new Fifo() })
    const line = this.#lines.get(write.waitKey)
    line.held.push(write)
    this.#advance(write.waitKey, line)
  }

  /** Removes and returns the calls that are held back. */
  clear () {
    const writes = []
    for (const { held } of this.#lines.values()) {
      while (held.length > 0) writes.push(held.shift())
    }
    return writes
  }

  #advance (key, line) {
    while (line.held.length > 0 && (line.active === 0 || this.#active < ACTIVE_MAX)) {
      const write = line.held.shift()
      if (!write.settled) this.#activate(write, line)
    }
    if (line.active === 0) this.#lines.delete(key)
  }

  #activate (write, line) {
    line.active++
    this.#active++
    // The delay lets a signal cancel all of its calls before any of them is replaced.
    write.onSettled(() => Promise.resolve().then(() => {
      line.active--
      this.#active--
      this.#advance(write.waitKey, line)
    }))
    this.#submit(write)
  }
}

module.exports = { Backlog }
