/**
 * Keeps watches registered across connections.
 *
 * Invariants:
 *   1. Each registration has a new number, so events of an earlier registration are never delivered.
 *   2. A registration that is armed has received all events up to the link's position. One that is still
 *      replaying, or that the server has dropped, is not advanced by the events of other watches.
 *
 * @typedef {object} Subscription
 * @property {string} path
 * @property {() => object} options returns the options of the next registration
 * @property {(error: Error) => void} end
 * @property {(kind: string, path: string, data: Buffer, zxid: number) => void} event
 * @property {import('./loop').Loop} [loop] of a follower, which survives transient errors
 * @property {(result: any) => void} [armed]
 * @property {(nodes: any[], zxid: number, more: boolean) => void} [page]
 * @property {() => void} [delivered] follows the last event of a transaction
 * @property {(zxid: number) => void} [interrupted] gets the zxid up to which an armed registration was complete
 * @property {() => void} [lagged] precedes a new registration after the server has discarded the missed events
 */
'use strict'

const { encodeBody } = require('./encode')
const { createError, nameSubject } = require('./errors')
const { Request } = require('./request')
const { after } = require('./time')

const EVENT_KINDS = new Set(['created', 'changed', 'deleted'])

/** A follower's caller may not know that it uses a watch, which needs its own permission. */
function explain (error, path) {
  if (error.code !== 'not_permitted') return error.details ? nameSubject(error, { operation: 'watch', path }) : error
  const advice = `watching or following ${path} requires the permission 'read' on that path`
  return createError(error.code, `${error.message}: ${advice}`, error.details)
}

class Subscriptions {
  /** @type {Map<number, import('./mirror-loader').MirrorLoader>} by the number of their watch */
  mirrors = new Map()
  #core
  #registrations = new Map() // by subscription
  #byNumber = new Map()
  #numbers = 0
  #position = 0

  /** @param {import('./core').Core} core */
  constructor (core) { this.#core = core }

  get size () { return this.#registrations.size }

  /** Whether only a part of some snapshot has arrived. */
  get isLoading () { return [...this.#byNumber.values()].some(registration => registration.isLoading) }

  nextNumber () { return ++this.#numbers }

  /** @param {Subscription} subscription */
  add (subscription) {
    const registration = { subscription, number: 0, isArmed: false, isLoading: false, request: null }
    const request = registration.request = new Request(() => {
      this.#byNumber.delete(registration.number)
      this.#byNumber.set(registration.number = this.nextNumber(), registration)
      return encodeBody('watch', [subscription.path, registration.number, subscription.options()])
    })
    Object.assign(request, { hasLimit: true, method: 'watch', args: [subscription.path], prefix: this.#core.prefix })
    request.undo = () => this.#core.link.post('unwatch', registration.number)
    request.resolve = result => {
      registration.isArmed = true
      subscription.loop?.activate()
      subscription.armed?.(result)
    }
    request.reject = error => error && this.#failed(registration, error)
    this.#registrations.set(subscription, registration)
    this.#core.submit(request)
  }

  /** Stops a subscription without an error. It can be added again. */
  remove (subscription) {
    const registration = this.#registrations.get(subscription)
    if (!registration) return
    this.#forget(registration, this.#position)
    if (registration.isArmed && !this.#core.isClosed) this.#core.link?.post('unwatch', registration.number)
  }

  /** Stops a subscription without an error, and keeps it in reach of `endAll`. */
  pause (subscription) {
    this.remove(subscription)
    this.#registrations.set(subscription, { subscription, number: 0, isArmed: false, request: null })
  }

  endAll (error) {
    for (const mirror of [...this.mirrors.values()]) mirror.discard(error.code)
    for (const subscription of [...this.#registrations.keys()]) {
      if (subscription.loop?.survives(error)) continue
      this.remove(subscription)
      subscription.end(error)
    }
  }

  disconnected () {
    for (const mirror of [...this.mirrors.values()]) mirror.suspend(this.#position)
    for (const registration of [...this.#byNumber.values()]) {
      if (registration.isArmed) this.#renew(registration, this.#position)
    }
    this.#position = 0
  }

  notified (name, params) {
    const [zxid] = params
    if (name === 'events' || name === 'progress') this.#position = Math.max(this.#position, zxid)
    if (name === 'events') this.#deliver(zxid, params[1])
    if (name === 'nodes') this.#page(this.#byNumber.get(params[1]), params[2], zxid, params[3])
    if (name === 'nodes') this.mirrors.get(params[1])?.page(params[2], zxid, params[3])
    if (name === 'recall') this.#recall(params[0], params[1])
    if (name !== 'lagged') return
    for (const number of params[1]) {
      this.mirrors.get(number)?.discard('lagged')
      const registration = this.#byNumber.get(number)
      if (registration) this.#renew(registration, zxid)
    }
  }

  #page (registration, nodes, zxid, more) {
    if (!registration) return
    registration.isLoading = more
    registration.subscription.page?.(nodes, zxid, more)
  }

  /** A write is waiting for the acknowledgement, so the local reads must stop first. */
  #recall (number, serial) {
    this.mirrors.get(number)?.recall()
    this.#core.link?.post('mirror.release', number, serial)
  }

  #updateMirrors (zxid, events) {
    for (const [numbers, kind, path, data] of events) {
      if (!EVENT_KINDS.has(kind)) continue
      for (const number of Array.isArray(numbers) ? numbers : [numbers]) {
        this.mirrors.get(number)?.event(kind, path, data, zxid)
      }
    }
  }

  #deliver (zxid, events) {
    // A subscription can abort a signal, whose listeners run at once and may read a mirror.
    if (this.mirrors.size > 0) this.#updateMirrors(zxid, events)
    const receivers = new Set()
    for (const [numbers, kind, path, data] of events) {
      if (!EVENT_KINDS.has(kind)) continue
      for (const number of Array.isArray(numbers) ? numbers : [numbers]) {
        const subscription = this.#byNumber.get(number)?.subscription
        subscription?.event(kind, path, data, zxid)
        receivers.add(subscription)
      }
    }
    for (const subscription of receivers) subscription?.delivered?.()
  }

  #forget (registration, position) {
    const { subscription, request } = registration
    this.#registrations.delete(subscription)
    this.#byNumber.delete(registration.number)
    if (registration.isArmed) subscription.interrupted?.(position)
    if (registration.isArmed) subscription.loop?.wait()
    if (!request) return
    request.fail(null)
    this.#core.dispatcher.withdraw(request)
  }

  #renew (registration, position) {
    this.#forget(registration, position)
    this.add(registration.subscription)
  }

  #addLater (subscription, error) {
    this.pause(subscription)
    after(subscription.loop.failed('watch', error.message), () => this.#registrations.has(subscription) && this.add(subscription))
  }

  #failed (registration, error) {
    const { subscription } = registration
    this.#forget(registration, 0)
    if (subscription.loop?.survives(error)) return this.#addLater(subscription, error)
    if (error.code !== 'lagged') return subscription.end(explain(error, this.#core.prefix.strip(subscription.path)))
    subscription.lagged?.()
    this.add(subscription)
  }
}

module.exports = { Subscriptions }
