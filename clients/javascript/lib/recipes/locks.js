/** Locks, read-write locks and semaphores. */
'use strict'

const { createError } = require('../errors')
const { Grant, acquire } = require('../grant')
const { releasedError } = require('../holdings')
const { checkOptions, splitOptions } = require('../operations')
const { exchange, getCore, holding, reference } = require('../symbols')

/** Exchanges a grant of a read-write lock for one of the other mode. */
async function convert (grant, name, allOptions, Class, names) {
  const { client, path } = grant
  if (!grant.held) throw grant.loss ?? releasedError(path)
  const [args, options] = splitOptions(grant[reference](), allOptions, names)
  return grant[exchange](late => acquire(client, name, args, options, { Class, late, converted: grant }))
}

class ReadLock extends Grant {
  upgrade (options) { return convert(this, 'rwlock.upgrade', options, WriteLock, ['try']) }
}

class WriteLock extends Grant {
  downgrade (options) { return convert(this, 'rwlock.downgrade', options, ReadLock, []) }
}

const acquirer = (name, names, Class) => async (client, path, allOptions) => {
  const [args, options] = splitOptions({ path: client.fullPath(path) }, allOptions, [...names, 'label'])
  return acquire(client, name, args, options, { Class })
}

const limitedAcquirer = (name, key, names) => async (client, where, allOptions) => {
  const full = Array.isArray(where) ? where.map(path => client.fullPath(path)) : client.fullPath(where)
  const [{ maxHold, minHold, ...args }, options] =
    splitOptions({ [key]: full }, allOptions, [...names, 'label', 'maxHold', 'minHold'])
  return acquire(client, name, { ...args, max_hold: maxHold, min_hold: minHold }, options)
}

/** A reusable lock. Each acquisition has its own grant, so a former holder cannot release its successor's. */
class Mutex {
  #client
  #options

  constructor (client, path, options) {
    this.#client = client
    this.#options = this.#merge(options)
    this.path = path
  }

  /** Python's mutex has this property. */
  get grant () {
    throw createError('bad_params', 'a mutex has no `grant`: use the argument of the work, or the result of `acquire`')
  }

  /** The code up to the release counts as a block, so that `close` waits for it. */
  async acquire (options) {
    const grant = await this.#client.lock(this.path, this.#merge(options))
    if (grant) this.#client[getCore]().holdings.blocks.enter(grant[holding])
    return grant
  }

  async runExclusive (work, options) { return this.#client.withLock(this.path, work, this.#merge(options)) }

  #merge (options) {
    if (checkOptions(options).reentrant) {
      throw createError('bad_option', 'a mutex cannot be `reentrant`, because the tasks of a client would not exclude each ' +
        'other: pass the grant to the inner function')
    }
    return { ...this.#options, ...options }
  }
}

module.exports = {
  Mutex,
  ReadLock,
  WriteLock,
  lock: limitedAcquirer('lock.acquire', 'path', ['try', 'reentrant', 'delay']),
  lockAll: limitedAcquirer('lock.acquire_all', 'paths', ['try', 'delay']),
  readLock: acquirer('rwlock.read', ['try', 'reentrant'], ReadLock),
  writeLock: acquirer('rwlock.write', ['try', 'reentrant'], WriteLock),
  semaphore: acquirer('semaphore.acquire', ['try', 'limit', 'weight'])
}
