/**
 * The fence of a client: a write lists the grants that it may rely on, and the leader checks them.
 *
 * Invariants:
 *   1. A grant is listed from its arrival until its release is queued, even if it was lost before.
 *   2. The session keeps a write ahead of every later release, so a release never fails a write.
 *   3. Ephemeral nodes that ended with their session fail bare writes until they are acknowledged.
 *   4. Beyond LISTED_MAX grants, a write lists none: its session and the known losses fence it.
 *   5. A client that has never had a grant follows the known losses of other clients' blocks, because a pool may run a
 *      block's job without its context. A client with grants of its own may be the next holder.
 */
'use strict'

const { extendOptions } = require('./encode')
const { createError } = require('./errors')
const { outerLocks } = require('./guards')
const { getCore, holding } = require('./symbols')
const { now } = require('./time')

const LISTED_MAX = 1000
/** @type {Set<ClientFence>} Of the open clients that have had a grant. */
const holders = new Set()

const isEphemeral = change => change?.[0] === 'create' && Boolean(change.at(-1)?.ephemeral)

class ClientFence {
  /** @type {Map<any, import('./grant').Grant>} The grants by their holdings. */
  grants = new Map()
  /** The lost ephemeral nodes, by the requested path, which lacks a sequence number. */
  lostNodes = new Map()
  outer = outerLocks()
  /** Before this time, no grant is known to be lost. */
  nextLoss = Infinity
  #nodes = new Map()
  #core

  /** @param {import('./core').Core} core */
  constructor (core) { this.#core = core }

  add (grant) {
    this.grants.set(grant[holding], grant)
    holders.add(this)
  }

  close () { holders.delete(this) }

  /** Makes a bare write depend on all grants, or returns the error for a known loss. */
  admit (write) {
    const lost = holders.has(this) ? this.#lost()[0] : this.#lostElsewhere()
    if (lost) {
      const { loss, path, [holding]: { isScoped } } = lost
      return createError(!isScoped && loss.code === 'session_expired' ? loss.code : 'guard_failed', 'the lock or other grant ' +
        `${path} was lost (${loss.message}), and this write may rely on it: release that grant first, write through ` +
        '`guarded` of another grant, or pass { guard: UNGUARDED }')
    }
    if (this.grants.size <= LISTED_MAX) {
      for (const [{ conversion }, grant] of this.grants) if (!conversion) (write.fence ??= []).push(grant)
    }
    if (this.lostNodes.size === 0 || write.changes?.some(isEphemeral)) return null
    const [path] = this.lostNodes.values()
    return createError('session_expired', `the ephemeral node ${this.#core.prefix.strip(path)} was lost with its session, and ` +
      'this write may rely on it: create the node again, or call openSession() to continue without it')
  }

  /** Adds the options of a write that is about to be sent. Returns false if the write has failed instead. */
  prepare (write) {
    const fence = this.#entries(write.fence?.filter(grant => !grant[holding].isReleased))
    try {
      extendOptions(write, { fence, holding: write.mayWait ? this.#entries(write.holding) : undefined })
      return true
    } catch {
      write.fail(createError('too_large', 'the request exceeds 1 MiB with the list of this client\'s grants: write through ' +
        '`guarded` of one grant, or pass { guard: UNGUARDED }'))
      return false
    }
  }

  /** Notes the ephemeral nodes that a write has created or deleted. */
  applied (changes, result) {
    for (const [i, change] of changes.entries()) {
      const [method, path] = change
      if (isEphemeral(change)) {
        const { path: created, stat } = result.results?.[i] ?? result
        const token = stat.czxid ?? stat[0]
        this.#nodes.set(created, { token, requested: path })
        this.lostNodes.delete(path)
        this.#core.holdings.subscribe(created, token)
      } else if (method === 'delete') {
        this.#nodes.delete(path)
      } else if (method === 'delete_tree') {
        const below = path.replace(/\/?$/, '/')
        for (const each of this.#nodes.keys()) if (`${each}/`.startsWith(below)) this.#nodes.delete(each)
      }
    }
    return result
  }

  nodeDeleted (path, token) {
    if (this.#nodes.get(path)?.token === token) this.#nodes.delete(path)
  }

  sessionEnded () {
    for (const [path, { requested }] of this.#nodes) this.lostNodes.set(requested, path)
    this.#nodes.clear()
  }

  #lost () {
    if (this.grants.size === 0) return []
    this.#core.session?.checkDeadline()
    if (now() < this.nextLoss) return []
    const grants = [...this.grants.values()]
    const lost = grants.filter(grant => grant.loss)
    if (lost.length === 0) this.nextLoss = grants.reduce((next, grant) => Math.min(next, grant[holding].deadline), Infinity)
    return lost
  }

  #lostElsewhere () {
    for (const other of holders) {
      const { founding, holdings } = other.#core
      if (this.#core.founding && this.#core.founding !== founding) continue
      const lost = other.#lost().find(grant => holdings.blocks.has(grant[holding]))
      if (lost) return lost
    }
  }

  /** A list of grants also stands for the enclosing `tidelock lock` commands. */
  #entries (grants) {
    if (!grants) return undefined
    const entries = [...this.outer]
    for (const grant of new Set(grants)) {
      const core = grant.client[getCore]()
      const cluster = core === this.#core ? [] : [core.founding.toString(16)]
      for (const path of grant[holding].paths) entries.push([path, grant.token, ...cluster])
    }
    return entries.length > 0 ? entries : undefined
  }
}

module.exports = { ClientFence }
