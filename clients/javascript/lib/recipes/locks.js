/** Locks, read-write locks and semaphores. */
'use strict'

const { Grant, acquire } = require('../grant')
const { splitOptions } = require('../operations')
const { replaced } = require('../symbols')
const { createError } = require('../errors')

/** Exchanges a grant of a read-write lock for one of the other mode. */
async function exchange (grant, name, allOptions, GrantClass, names) {
  const { client, path, token } = grant
  if (!grant.held) throw grant.loss ?? createError('released', `this client released the lock ${path}`)
  const [args, options] = splitOptions({ path, token }, allOptions, names)
  const next = await acquire(client, name, args, options, GrantClass)
  if (next) grant[replaced]()
  return next
}

class ReadLock extends Grant {
  upgrade (options) { return exchange(this, 'rwlock.upgrade', options, WriteLock, ['try']) }
}

class WriteLock extends Grant {
  downgrade (options) { return exchange(this, 'rwlock.downgrade', options, ReadLock, []) }
}

const acquirer = (name, names, GrantClass) => async (client, path, allOptions) => {
  const [args, options] = splitOptions({ path }, allOptions, names)
  return acquire(client, name, args, options, GrantClass)
}

const limitedAcquirer = (name, key, names) => async (client, where, allOptions) => {
  const [{ maxHold, ...args }, options] = splitOptions({ [key]: where }, allOptions, [...names, 'maxHold'])
  return acquire(client, name, { ...args, max_hold: maxHold }, options)
}

module.exports = {
  ReadLock,
  WriteLock,
  lock: limitedAcquirer('lock.acquire', 'path', ['try', 'reentrant', 'delay']),
  lockAll: limitedAcquirer('lock.acquire_all', 'paths', ['try', 'delay']),
  readLock: acquirer('rwlock.read', ['try', 'reentrant'], ReadLock),
  writeLock: acquirer('rwlock.write', ['try', 'reentrant'], WriteLock),
  semaphore: acquirer('semaphore.acquire', ['try', 'limit', 'weight'])
}
