/** Work queues. */
'use strict'

const { createError } = require('../errors')
const { Grant, acquire, lostError } = require('../grant')
const { call, checkData, query, splitOptions } = require('../operations')
const { getCore, replaced, surrender } = require('../symbols')
const { shareTimeout, waitFor } = require('../time')

class Claim extends Grant {
  #done = null

  constructor (client, claimed, releaseFunction) {
    super(client, claimed, releaseFunction)
    this.item = claimed.item
    this.id = claimed.id === undefined ? null : String(claimed.id)
    this.attempts = claimed.attempts ?? 0
    this.data = Buffer.from(claimed.value ?? '')
  }

  async done (limits) {
    this.#done ??= this[surrender]('queue.done').catch(error => {
      this.#done = null
      throw error
    })
    if (await waitFor(this.#done, limits)) return
    throw lostError(this.path, this.loss ??
      createError('released', 'the queue item was not marked as done, because this client no longer had a claim on it'))
  }

  giveBack (limits) { return this.release(limits) }

  async extend (limits) {
    if (!(await call(this.client[getCore](), 'queue.extend', this.toJSON(), limits)).extended) throw this.#endedError()
  }

  /** Unlike a release, the call can be rejected, so the claim stays held until it succeeds. */
  async retry (allOptions) {
    const [args, options] = splitOptions(this.toJSON(), allOptions, ['delay', 'error'])
    const { returned, dead } = await call(this.client[getCore](), 'queue.retry', args, options)
    if (!returned) throw this.#endedError()
    this[replaced]()
    return dead
  }

  #endedError () { return lostError(this.path, this.loss ?? createError('no_node', 'the claim on the queue item has ended')) }
}

class Queue {
  #client

  constructor (client, path) {
    this.#client = client
    this.path = path
  }

  async add (data, options) {
    const { id, item } = await this.#add(undefined, data, options)
    return id ?? item
  }

  async addOnce (id, data, options) {
    if (typeof id !== 'string') throw createError('bad_params', 'the ID of a queue item must be a string')
    return (await this.#add(id, data, options)).added
  }

  #add (id, data, allOptions) {
    checkData(data)
    const names = ['priority', 'max', 'delay', 'maxAttempts']
    const [{ maxAttempts, ...args }, options] = splitOptions({ path: this.path, value: data, id }, allOptions, names)
    return call(this.#client[getCore](), 'queue.add', { ...args, max_attempts: maxAttempts }, options)
  }

  async deadLetters (options) {
    const remaining = shareTimeout(options)
    const letters = []
    for (let page = { more: true, after: undefined, items: [] }; page.more;) {
      page = await query(this.#client[getCore](), 'queue.dead', { path: this.path, after: page.after }, remaining())
      for (const { id, value, attempts, error } of page.items) {
        letters.push({ id: String(id), data: Buffer.from(value), attempts, error: String(error ?? '') })
      }
    }
    return letters
  }

  async requeue (id, options) {
    return (await call(this.#client[getCore](), 'queue.requeue', { path: this.path, id }, options)).requeued
  }

  async remove (id, options) {
    return (await call(this.#client[getCore](), 'queue.remove', { path: this.path, id }, options)).removed
  }

  /** @returns {Promise<any>} */
  async claim (allOptions) {
    const [args, options] = splitOptions({ path: this.path }, allOptions, ['try', 'lease'])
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
