/** Leader election: terms, the leader loop and observers. */
'use strict'

const { TidelockError, isRetryable } = require('../errors')
const { Grant, acquire } = require('../grant')
const { call, query, splitOptions } = require('../operations')
const { getCore, interrupt } = require('../symbols')
const { onAbort, sleep, waitFor } = require('../time')
const { follow } = require('../watch')

const CAMPAIGN_PAUSE_MS = 1000
const LOSS_CODES = ['session_expired', 'no_node']

class Term extends Grant {
  async proclaim (value, options) {
    await call(this.client[getCore](), 'election.proclaim', { path: this.path, token: this.token, value }, options)
  }
}

async function lead (client, path, value, allOptions) {
  const [args, options] = splitOptions({ path, value }, allOptions, ['try'])
  return acquire(client, 'election.campaign', args, options, Term)
}

/** Campaigns until it has a term, through expired sessions and outages. */
async function winTerm (client, path, value, signal) {
  while (true) {
    try {
      await client.openSession({ signal, timeout: Infinity })
      return await lead(client, path, value, { signal })
    } catch (error) {
      if (!(error instanceof TidelockError) || client[getCore]().isClosed || signal?.aborted) throw error
      if (LOSS_CODES.includes(error.code)) continue
      if (!isRetryable(error) && error.code !== 'resting') throw error
      await waitFor(sleep(CAMPAIGN_PAUSE_MS, true), { signal })
    }
  }
}

/** A stop interrupts the work, but the term is kept until the work has returned, so that no successor overlaps. */
async function serveTerm (term, work, signal) {
  const unsubscribe = onAbort(signal, reason => term[interrupt](reason))
  try {
    return await term.use(() => signal?.aborted ? undefined : work(term))
  } finally {
    unsubscribe()
  }
}

async function whileLeading (client, path, value, work, { signal = undefined } = {}) {
  const core = client[getCore]()
  const isCausedByStop = error => signal?.aborted && [error, error?.cause].includes(signal.reason)
  while (!signal?.aborted && !core.isClosed) {
    let term
    try {
      term = await winTerm(client, path, value, signal)
      return await serveTerm(term, work, signal)
    } catch (error) {
      // Work that outlives its term fails in many ways, such as guard_failed.
      if (!term?.loss && !core.isClosed && !isCausedByStop(error)) throw error
    }
  }
  return undefined
}

const toLeader = found => found?.token ? { ...found, value: String(found.value ?? '') } : null

class Election {
  #core

  constructor (client, path) {
    this.#core = client[getCore]()
    this.path = path
  }

  async leader (options) { return toLeader(await query(this.#core, 'election.observe', { path: this.path }, options)) }

  follow ({ signal = undefined } = {}) {
    const election = this
    let seen
    return follow(this.#core, `${this.path}/leader`, { signal }, async function * (limits) {
      const leader = await election.leader(limits)
      const change = leader?.after ?? 0
      if (change !== seen) yield leader
      seen = change
    })
  }
}

module.exports = { Election, Term, lead, whileLeading }
