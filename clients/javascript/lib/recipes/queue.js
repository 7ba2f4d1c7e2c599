/** Work queues. */
'use strict'

const { createError } = require('../errors')
const { Grant, acquire, checkLimits, lostError } = require('../grant')
const { queryPages } = require('../listing')
const { OWN, call, checkData, query, splitOptions } = require('../operations')
const { abandon, exchange, getCore, holding, keepLeased, reference, retryWith, setDeadline, surrender } = require('../symbols')
const { after, now, shareTimeout, waitFor } = require('../time')
const { Worker } = require('./worker')

const LEASE_WAIT_SHARE = 20 // a claim that took more than one in so many of its lease has waited for its item
const EXTENSIONS_PER_LEASE = 3
const startLease = Symbol('startLease')

class Claim extends Grant {
  #done = null
  #lease = Infinity

  constructor (client, claimed, kind) {
    super(client, claimed, kind)
    this.item = claimed.item
    this.id = claimed.id === undefined ? null : String(claimed.id)
    this.attempts = claimed.attempts ?? 0
    this.data = Buffer.from(claimed.value ?? '')
  }

  [startLease] (lease, sent) {
    this.#lease = lease
    this[setDeadline](sent + lease)
  }

  /** Extends the lease, even while the client closes, until the returned function is called. */
  [keepLeased] () {
    let isStopped = this.#lease === Infinity
    let cancel = () => {}
    const schedule = last => {
      if (!isStopped) cancel = after(last + this.#lease / EXTENSIONS_PER_LEASE - now(), extend)
    }
    const extend = async () => {
      if (!this[holding].session.isAlive) return
      const sent = now()
      const result = await call(this.client[getCore](), 'queue.extend', this[reference](), undefined, { isCleanup: true })
        .catch(() => null)
      if (result?.extended) this[startLease](this.#lease, sent)
      if (result?.extended !== false) schedule(sent)
    }
    schedule(now())
    return () => {
      isStopped = true
      cancel()
    }
  }

  async done (allLimits) {
    const limits = checkLimits(allLimits)
    this.#done ??= this[surrender]('queue.done').catch(error => {
      this.#done = null
      throw error
    })
    if (await waitFor(this.#done, limits)) return
    throw lostError(this.path, this.loss ??
      createError('released', 'the queue item was not marked as done, because this client no longer had a claim on it'))
  }

  async giveBack (options) {
    const { unused, ...limits } = checkLimits(options)
    await waitFor(this[surrender]('queue.give_back', Boolean(unused)), limits)
  }

  async extend (limits) {
    const sent = now()
    const isExtended = this.held && (await call(this.client[getCore](), 'queue.extend', this[reference](), limits, OWN)).extended
    if (!isExtended || !this.held) throw this.#endedError()
    if (this.#lease < Infinity) this[startLease](this.#lease, sent)
  }

  async retry (allOptions) { return (await this[retryWith](...splitOptions({}, allOptions, ['delay', 'error']))).dead }

  async giveUp (error, limits) { await this[retryWith]({ error: String(error), give_up: true }, limits) }

  /** Takes the claim from a handler that is still running. */
  [abandon] (loss, backoff) {
    if (!this.held) return
    const core = this.client[getCore]()
    const args = { ...this[reference](), error: loss.message, backoff }
    core.holdings.end(this[holding], loss)
    for (const name of ['queue.retry', 'queue.give_back']) { // the second is for a rejection of the first
      call(core, name, args, undefined, { isCleanup: true }).catch(() => {})
    }
  }

  /** Unlike a release, the call can be rejected, so the claim stays held until it succeeds. */
  async [retryWith] (args, options) {
    const result = this.held && await this[exchange](async () => {
      const retried = await call(this.client[getCore](), 'queue.retry', { ...this[reference](), ...args }, options, OWN)
      return retried.returned && retried
    })
    if (result) return result
    this.client[getCore]().fence.grants.delete(this[holding]) // the caller has finished with the claim
    throw this.#endedError()
  }

  #endedError () { return lostError(this.path, this.loss ?? createError('no_node', 'the claim on the queue item has ended')) }
}

class Queue {
  #client
  #fullPath

  constructor (client, path) {
    this.#client = client
    this.#fullPath = client.fullPath(path)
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
    const names = ['priority', 'max', 'delay', 'maxAttempts', 'again']
    const [{ maxAttempts, ...args }, options] = splitOptions({ path: this.#fullPath, value: data, id }, allOptions, names)
    return call(this.#client[getCore](), 'queue.add', { ...args, max_attempts: maxAttempts }, options)
  }

  async deadLetters (options) {
    const pages = await queryPages(this.#client[getCore](), 'queue.dead', { path: this.#fullPath }, options)
    return pages.flatMap(page => page.items).map(({ id, value, attempts, error }) =>
      ({ id: String(id), data: Buffer.from(value), attempts, error: String(error ?? '') }))
  }

  async requeue (id, options) {
    return (await call(this.#client[getCore](), 'queue.requeue', { path: this.#fullPath, id }, options)).requeued
  }

  async remove (id, options) {
    return (await call(this.#client[getCore](), 'queue.remove', { path: this.#fullPath, id }, options)).removed
  }

  claim (options) { return this.#claim(options, false) }

  async #claim (allOptions, isWrite) {
    const names = ['try', 'lease', 'maxAttempts']
    const [{ maxAttempts, ...others }, options] = splitOptions({ path: this.#fullPath }, allOptions, names)
    const args = { ...others, max_attempts: maxAttempts }
    const sent = now()
    const claim = await acquire(this.#client, 'queue.claim', args, options, { Class: Claim, isWrite })
    const lease = Number(args.lease)
    if (claim && lease) claim[startLease](lease, now() - sent > lease / LEASE_WAIT_SHARE ? now() : sent)
    return claim
  }

  /** Claims the item first, so that an item that arrives after a cancellation can be given back. */
  async take (options) {
    const remaining = shareTimeout(options)
    while (true) {
      const claim = await this.#claim(remaining(), true)
      if (!claim) return null
      if (!claim.held) {
        claim.release().catch(() => {})
        continue
      }
      // If the outcome is unknown, returning the item risks a duplicate, but failing would risk losing it.
      await claim.done({ timeout: remaining()?.timeout, signal: options?.signal }).catch(() => {})
      if (claim.loss?.code !== 'no_node') return claim.data
    }
  }

  async work (handler, options) { await new Worker(this.#client[getCore](), this, handler, options).run() }

  async size (options) {
    const { size, abandoned } = await this.state(options)
    return size + abandoned
  }

  async state (options) {
    const state = await query(this.#client[getCore](), 'queue.state', { path: this.#fullPath }, options)
    return state ?? { size: 0, claimed: 0, abandoned: 0, waiting: 0 }
  }
}

module.exports = { Claim, Queue }
