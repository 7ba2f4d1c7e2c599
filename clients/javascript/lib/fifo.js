'use strict'

/** A queue whose operations take constant time. Array.prototype.shift is linear for large arrays. */
class Fifo {
  #items
  #head = 0

  constructor (items = []) { this.#items = items }

  get length () { return this.#items.length - this.#head }

  get first () { return this.#items[this.#head] }

  push (item) { this.#items.push(item) }

  shift () {
    if (this.length === 0) return undefined
    const item = this.#items[this.#head]
    this.#items[this.#head++] = undefined
    if (this.#head >= 1024 && this.#head >= this.length) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }
}

module.exports = { Fifo }
