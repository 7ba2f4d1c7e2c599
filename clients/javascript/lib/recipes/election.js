/** Leader election: terms, the leader loop and observers. */
'use strict'

const { Grant, acquire, describeFailure } = require('../grant')
const { UNGUARDED, enclosingGrants } = require('../guards')
const { Loop } = require('../loop')
const { OWN, call, checkOptions, query, splitOptions } = require('../operations')
const { getCore, holding, interrupt, reference, runBlock } = require('../symbols')
const { checkSignal, onAbort } = require('../time')
const { follow } = require('../watch')

class Term extends Grant {
  async proclaim (value, options) {
    await call(this.client[getCore](), 'election.proclaim', { ...this[reference](), value }, options, OWN)
  }
}

async function lead (client, path, value, allOptions) {
  const [args, options] = splitOptions({ path: client.fullPath(path), value }, allOptions, ['try'])
  return acquire(client, 'election.campaign', args, options, { Class: Term })
}

/** Campaigns until it has a term, through expired sessions and outages. */
async function winTerm (client, loop, { name, args }, signal) {
  while (true) {
    try {
      loop.wait()
      await client[getCore]().openSession({ signal, timeout: Infinity })
      return await acquire(client, name, args, { signal, guard: UNGUARDED }, { Class: Term })
    } catch (error) {
      if (signal?.aborted || !(loop.survives(error) || error.code === 'no_node')) throw error
      await loop.backOff(name, error, signal)
    }
  }
}

/** A stop interrupts the work, but the term is kept until the work has returned, so that no successor overlaps. */
async function serveTerm (term, work, signal) {
  const unsubscribe = onAbort(signal, reason => term[interrupt](reason))
  onAbort(term.stopping, reason => term.held && term[interrupt](reason))
  let result
  try {
    await term[runBlock](async () => { result = signal?.aborted ? undefined : await work(term) })
  } catch (error) {
    if (error?.code !== 'lock_lost' || term.loss?.code !== 'closed') throw error
  } finally {
    unsubscribe()
  }
  return result
}

async function whileLeading (client, path, value, work, options) {
  const { signal, call: name = 'election.campaign', args = {} } = checkOptions(options)
  const campaign = { name, args: { ...(value !== undefined && { value }), ...args, path: client.fullPath(path) } }
  if (!signal?.aborted) checkSignal(signal)
  const core = client[getCore]()
  const isCausedByStop = error => signal?.aborted && [error, error?.cause].includes(signal.reason)
  const wasAsked = term => term?.[holding].isRecalled && !signal?.aborted
  const loop = new Loop(core, 'leader', client.fullPath(path))
  try {
    while (!signal?.aborted && !core.isClosed) {
      let term
      try {
        term = await winTerm(client, loop, campaign, signal)
        loop.activate()
        const result = await serveTerm(term, work, signal)
        if (!wasAsked(term)) return result
      } catch (error) {
        // Work that outlives its term fails in many ways, such as guard_failed.
        if (term?.loss || core.isClosed || isCausedByStop(error)) continue
        if (wasAsked(term) && [error, error?.cause].includes(term.stopping.reason)) continue
        if (!term || signal?.aborted) throw error
        enclosingGrants(core, true) // after the loss of such a grant, the work would always fail
        loop.print('election.run', error)
        await loop.backOff('election.run', { message: String(describeFailure(error)) }, signal)
      }
    }
  } finally {
    loop.end()
  }
  return undefined
}

const toLeader = found => found?.token ? { ...found, value: String(found.value ?? '') } : null

class Election {
  #core
  #fullPath

  constructor (client, path) {
    this.#core = client[getCore]()
    this.#fullPath = client.fullPath(path)
    this.path = path
  }

  async leader (options) {
    return toLeader(this.#core.prefix.stripFields(await query(this.#core, 'election.observe', { path: this.#fullPath }, options)))
  }

  follow (options) {
    const { signal } = checkOptions(options)
    const election = this
    let seen
    return follow(this.#core, this.#fullPath, { below: '/leader', signal }, async function * (limits) {
      const leader = await election.leader(limits)
      const change = leader?.after ?? 0
      if (change !== seen) yield leader
      seen = change
    })
  }
}

module.exports = { Election, Term, lead, whileLeading }
