/** The names of a mirrored node's children. They are sorted on the first request, and then kept in order. */
'use strict'

const EDITS_MAX = 64 // after more changes without a listing, sorting the names again is cheaper

const byBytes = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))

class SortedNames {
  #names = new Set()
  /** @type {string[] | null} */
  #sorted = null
  #edits = 0

  /** Returns a new array, in byte order. */
  list () {
    this.#edits = 0
    return (this.#sorted ??= [...this.#names].sort(byBytes)).slice()
  }

  /** The name must be new. */
  add (name) {
    this.#names.add(name)
    this.#edit()?.splice(this.#position(name), 0, name)
  }

  delete (name) {
    if (this.#names.delete(name)) this.#edit()?.splice(this.#position(name), 1)
  }

  #edit () {
    if (++this.#edits > EDITS_MAX) this.#sorted = null
    return this.#sorted
  }

  #position (name) {
    let [low, high] = [0, this.#sorted.length]
    while (low < high) {
      const middle = (low + high) >> 1
      if (byBytes(this.#sorted[middle], name) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

module.exports = { SortedNames }
