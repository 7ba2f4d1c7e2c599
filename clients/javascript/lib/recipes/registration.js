/** A registration keeps a member in a registry across lost sessions. tidelock.d.ts documents its methods. */
'use strict'

const { encodeBody } = require('../encode')
const { createError } = require('../errors')
const { outsideBlocks } = require('../guards')
const { Loop } = require('../loop')
const { OWN, call, checkOptions, query } = require('../operations')
const { asyncDispose, getCore, holding } = require('../symbols')
const { onAbort, waitFor } = require('../time')
const { checkWellFormed } = require('../watch')

const ENDED = ['guard_failed', 'session_expired'] // the next join makes up for such a call

function checkState (state) {
  if (![undefined, null, 'up', 'draining', 'down'].includes(state)) {
    throw createError('bad_params', 'the option `state` must be up, draining or down')
  }
}

class Registration {
  /** The last failure, or null while the member is registered. */
  error = null
  #client
  #registry
  #values
  #membership = null
  #loop
  #stop = new AbortController()
  #finished
  #waiters = new Set()

  constructor (client, registry, id, options) {
    const { data, state, healthTimeout, takeOver, ...unknown } = checkOptions(options)
    if (Object.keys(unknown).length > 0) {
      throw createError('bad_option', 'a registration accepts only the options data, state, healthTimeout and takeOver')
    }
    checkWellFormed(registry.path)
    this.path = registry.path
    this.id = id
    this.#client = client
    this.#registry = registry
    this.#store({ data, state, healthTimeout })
    this.#loop = new Loop(client[getCore](), 'registration', client.fullPath(this.path))
    this.#finished = outsideBlocks(() => this.#maintain(takeOver))
  }

  get registered () { return Boolean(this.#membership?.held) }

  async wait (limits) {
    this.#requireOpen()
    if (this.registered) return
    let waiter
    const joined = new Promise((resolve, reject) => this.#waiters.add(waiter = { resolve, reject }))
    await waitFor(joined, checkOptions(limits)).finally(() => this.#waiters.delete(waiter))
  }

  async update (changes, limits) {
    const { data, state } = checkOptions(changes)
    const old = this.#values
    const stored = this.#store({ ...old, data: data ?? old.data, state: state ?? old.state })
    try {
      await this.#ifRegistered(membership => membership.update({ data, state }, limits))
    } catch (error) {
      if (error?.code === 'refused' && this.#values === stored) this.#values = old // a join would be refused too
      throw error
    }
  }

  async heartbeat (limits) {
    this.#requireOpen()
    await this.#ifRegistered(membership => membership.heartbeat(limits))
  }

  async close (limits) {
    this.#stop.abort()
    this.#loop.end()
    await waitFor(Promise.all([this.#membership?.release(), this.#finished]), checkOptions(limits))
  }

  [asyncDispose] () { return this.close() }

  get #isOpen () { return !this.#stop.signal.aborted && !this.#client[getCore]().isClosed }

  #closedError () { return createError('closed', `the registration of ${this.id} in ${this.path} or its client was closed`) }

  #requireOpen () {
    if (!this.#isOpen) throw this.#closedError()
  }

  #store (values) {
    this.#requireOpen()
    checkState(values.state)
    encodeBody('call', [this.path, this.id, values])
    return (this.#values = values)
  }

  async #ifRegistered (send) {
    try {
      if (this.registered) await send(this.#membership)
    } catch (error) {
      if (!ENDED.includes(error?.code)) throw error
    }
  }

  async #maintain (takeOver) {
    const { signal } = this.#stop
    while (this.#isOpen) {
      try {
        const values = this.#values
        await this.#client[getCore]().openSession({ signal, timeout: Infinity })
        this.#membership = await this.#join({ ...values, takeOver }) // `close` waits for it, and then leaves
        this.#client[getCore]().fence.grants.delete(this.#membership[holding]) // no code runs under it
        takeOver = undefined
        await this.#serve(this.#membership, values)
      } catch (error) {
        await this.#membership?.release().catch(() => {})
        if (this.#isOpen) await this.#failed(error)
      }
    }
    this.#waiters.forEach(waiter => waiter.reject(this.#closedError()))
  }

  /** Fails when the membership has ended. */
  async #serve (membership, joinedWith) {
    this.#requireOpen()
    if (this.#values !== joinedWith) await membership.update(this.#values, { signal: this.#stop.signal })
    this.error = null
    this.#loop.activate()
    this.#waiters.forEach(waiter => waiter.resolve())
    if (membership.held) await new Promise(resolve => onAbort(membership.signal, resolve))
    throw membership.loss ?? membership.signal.reason
  }

  async #join (options) {
    const core = this.#client[getCore]()
    try {
      return await this.#registry.join(this.id, options)
    } catch (error) {
      if (error?.reason !== 'taken' || !core.sessionIds.includes(error.details.value.session)) throw error
    }
    // The servers keep a session for some time after this client has given it up.
    const member = { path: core.prefix.add(this.path), id: this.id }
    const old = await query(core, 'registry.get', member)
    if (core.sessionIds.includes(old?.session)) await call(core, 'registry.leave', { ...member, token: old.token }, {}, OWN)
    return this.#registry.join(this.id, options)
  }

  #failed (error) {
    this.error = error
    const mayPass = this.#loop.survives(error) || error.code === 'no_node' || error.reason === 'taken'
    if (!mayPass) this.#waiters.forEach(waiter => waiter.reject(error))
    return this.#loop.backOff('registry.join', error, this.#stop.signal)
  }
}

module.exports = { Registration, checkState }
