/** Work queues. */
'use strict'

const { createError } = require('../errors')
const { Grant, acquire, lostError } = require('../grant')
const { call, checkData, query, splitOptions } = require('../operations')
const { getCore, surrender } = require('../symbols')
const { shareTimeout, waitFor } = require('../time')

class Claim extends Grant {
  #done = null

  constructor (client, claimed, releaseFunction) {
    super(client, claimed, releaseFunction)
    this.item = claimed.item
    this.data = Buffer.from(claimed.value ?? '')
  }

  async done (limits) {
    this.#done ??= this[surrender]('queue.done').catch(error => {
      this.#done = null
      throw error
    })
    if (await waitFor(this.#done, limits)) return
    throw lostError(this.path, this.loss ?? createError('released', 'the claim or its session ended before the item was done'))
  }

  giveBack (limits) { return this.release(limits) }
}

class Queue {
  #client

  constructor (client, path) {
    this.#client = client
    this.path = path
  }

  async add (data, allOptions) {
    checkData(data)
    const [args, options] = splitOptions({ path: this.path, value: data }, allOptions, ['priority', 'max'])
    return (await call(this.#client[getCore](), 'queue.add', args, options)).item
  }

  /** @returns {Promise<any>} */
  async claim (allOptions) {
    const [args, options] = splitOptions({ path: this.path }, allOptions, ['try'])
    return acquire(this.#client, 'queue.claim', args, options, Claim)
  }

  /** Claims the item first, so that an item that arrives after a cancellation can be given back. */
  async take (options) {
    const remaining = shareTimeout(options)
    while (true) {
      const claim = await this.claim(remaining())
      if (!claim) return null
      // If the outcome is unknown, returning the item risks a duplicate, but failing would risk losing it.
      await claim.done({ timeout: remaining()?.timeout, signal: options?.signal }).catch(() => {})
      if (!claim.loss) return claim.data
    }
  }

  async state (options) {
    const state = await query(this.#client[getCore](), 'queue.state', { path: this.path }, options)
    return state ?? { size: 0, claimed: 0, abandoned: 0, waiting: 0 }
  }
}

module.exports = { Claim, Queue }
