/**
 * Loads and confirms the copies of one mirror. clients/WRITING.md explains the protocol.
 *
 * Invariants:
 *   1. A copy belongs to one registration of one watch on one link. The next link of the same user may continue
 *      with its nodes.
 *   2. It is used only within `maxStaleness` of sending a confirmation that succeeded. The confirmation of a
 *      linearizable mirror is a lease, which also ends with a recall.
 *   3. A path is reported as missing only if the user is known to be allowed to read it.
 */
'use strict'

const { encodeBody } = require('./encode')
const { Loop } = require('./loop')
const { SortedNames } = require('./sorted-names')
const { now } = require('./time')

const NODE_BYTES = 256 // what a node counts for in addition to its path and data
const READABLE_MAX = 4096
const PATH_BYTES_MAX = 1024
const PAUSE_MS_MAX = 60000 // before a reload
const [IN_USE, LAGGED, NOT_PERMITTED] = [-41, -21, -67] // the codes with which `watch.many` rejects a watch
/** Only valid paths match: printable ASCII, and no name that is empty or starts with a dot. */
const PLAIN_PATH = /^(\/(?!\.)[ -.0-~]+)+$/

const wallClock = Date.now
const moment = () => ({ monotonic: now(), wall: wallClock() })
/** Uses both clocks, because the monotonic clock stops while the machine is suspended. */
const ageOf = ({ monotonic, wall }) => Math.max(now() - monotonic, wallClock() - wall)

const sizeOf = (path, data) => NODE_BYTES + Buffer.byteLength(path) + (data?.length ?? 0)
const nameOf = path => path.slice(path.lastIndexOf('/') + 1)
const isWithin = (path, top) => path.startsWith(top) && (top === '/' || (path[top.length] ?? '/') === '/')

class Copy {
  nodes = new Map()
  readable = new Set() // paths for which a server has returned `no_node`
  bytes = 0
  readableBytes = 0
  seesAll = false // no permissions apply to this link
  sawAll = undefined // `seesAll` when its nodes were last confirmed
  armedZxid = 0 // it reflects the permissions at this zxid
  isArmed = false // it has all events up to the newest zxid of its link
  position = 0 // it has all events up to this zxid; 0 until the snapshot is complete
  since = 0 // for the next confirmation; 0 for the first
  confirmedAt = null // when the last successful confirmation was sent
  validFor = 0 // the copy serves reads up to this age
  refreshAfter = 0 // the age at which a read starts the next confirmation
  isConfirming = false
  isChecking = false

  constructor (link, number) {
    this.link = link
    this.number = number
  }

  /** Keeps the data as a Latin-1 string, because a small buffer would keep a larger allocation alive. */
  put (path, data, mzxid) {
    let node = this.nodes.get(path)
    if (node) {
      this.bytes -= sizeOf(path, node.data)
    } else {
      const parent = this.#parentOf(path)
      if (parent) (parent.children ??= new SortedNames()).add(nameOf(path))
      this.nodes.set(path, node = { data: null, mzxid, children: null })
    }
    this.bytes += sizeOf(path, data)
    node.data = data?.toString('latin1') ?? null
    node.mzxid = mzxid
  }

  remove (path) {
    const node = this.nodes.get(path)
    if (!node) return
    this.bytes -= sizeOf(path, node.data)
    this.nodes.delete(path)
    this.#parentOf(path)?.children?.delete(nameOf(path))
  }

  #parentOf (path) {
    return path === '/' ? undefined : this.nodes.get(path.slice(0, path.lastIndexOf('/')) || '/')
  }
}

class MirrorLoader {
  /** The name of the error that discarded the copy, until a new copy works. */
  problem = null
  #core
  #root
  #maxStaleness // undefined: the mirror is linearizable
  #maxBytes
  #copy = null
  #retryAt = -Infinity
  #suspended = null // the copy of a lost link; it serves no reads
  #loop

  /** @param {import('./core').Core} core */
  constructor (core, root, maxStaleness, maxBytes) {
    this.#core = core
    this.#root = root
    this.#maxStaleness = maxStaleness
    this.#maxBytes = maxBytes
    this.#loop = new Loop(core, 'mirror', root)
  }

  get bytes () { return this.#copy ? this.#copy.bytes + this.#copy.readableBytes : this.#suspended?.bytes ?? 0 }

  /** Returns the node, null if it does not exist, or undefined if only a server can answer. */
  find (path, lists) {
    this.maintain()
    const copy = this.#copy
    if (!copy?.confirmedAt || ageOf(copy.confirmedAt) >= copy.validFor) return undefined
    if (typeof path !== 'string' || !isWithin(path, this.#root)) return undefined
    // Here, a server lists nodes that the user may not read.
    if (lists && !copy.seesAll && (path === '/' || isWithin(path, '/tidelock'))) return undefined
    const node = copy.nodes.get(path)
    if (node || path.length > PATH_BYTES_MAX) return node
    if (copy.readable.has(path) || (copy.seesAll && PLAIN_PATH.test(path))) return null
    if (!copy.isChecking) this.#check(copy, path)
    return undefined
  }

  /** Starts to load a copy, or to confirm it, if that is due. */
  maintain () {
    const { link } = this.#core
    if (this.#copy && this.#copy.link !== link) this.discard('unreachable')
    const copy = this.#copy
    if (!copy) {
      if (link && !this.#core.isClosed && now() >= this.#retryAt) this.#load(link)
    } else if (copy.confirmedAt && !copy.isConfirming && ageOf(copy.confirmedAt) >= copy.refreshAfter) {
      this.#confirm(copy)
    }
  }

  /** The link was lost after it had delivered all events up to `zxid`. */
  suspend (zxid) {
    const copy = this.#copy
    this.discard('unreachable')
    if (copy.sawAll === undefined) return
    copy.position = Math.max(copy.position, copy.isArmed ? zxid : 0)
    this.#suspended = copy
  }

  /** Reconnection has its own pauses. */
  discard (problem, pauses = problem !== 'unreachable' && problem !== 'closed') {
    const copy = this.#copy
    this.#copy = this.#suspended = null
    this.problem = problem
    if (copy) this.#core.subscriptions.mirrors.delete(copy.number)
    if (copy && !copy.link.error) copy.link.post('unwatch', copy.number)
    if (pauses) this.#retryAt = now() + this.#loop.failed('watch', problem, PAUSE_MS_MAX)
    else this.#loop.wait()
  }

  close () {
    this.discard('closed')
    this.#loop.end()
  }

  /** Stops the reads from memory until a new lease is granted. */
  recall () { this.#copy.validFor = this.#copy.refreshAfter = 0 }

  page (nodes, zxid, more) {
    const copy = this.#copy
    for (const [path, mzxid, data] of nodes) copy.put(path, data, mzxid)
    this.#enforceLimit(copy)
    if (more || !this.#copy) return
    copy.position = zxid
    this.#confirm(copy)
  }

  event (kind, path, data, zxid) {
    if (kind === 'deleted') this.#copy.remove(path)
    else this.#copy.put(path, data, zxid)
    this.#copy.position &&= zxid
    this.#enforceLimit(this.#copy)
  }

  #enforceLimit (copy) {
    if (this.bytes > this.#maxBytes || copy.readable.size > READABLE_MAX) {
      copy.readable.clear()
      copy.readableBytes = 0
    }
    if (copy.bytes > this.#maxBytes) this.discard('too_large')
  }

  #load (link) {
    const { subscriptions } = this.#core
    const copy = this.#copy = new Copy(link, subscriptions.nextNumber())
    subscriptions.mirrors.set(copy.number, this)
    const old = this.#suspended
    const resumes = old?.link.origin.every((part, i) => part === link.origin[i])
    this.#suspended = null
    if (resumes) {
      const { nodes, bytes, sawAll, position } = old
      Object.assign(copy, { nodes, bytes, sawAll, position, armedZxid: position })
    }
    const options = { recursive: true, value: true, ...(resumes ? { since: old.position } : { snapshot: true }) }
    this.#send(copy, 'watch', [this.#root, copy.number, options], ({ zxid }) => {
      copy.isArmed = true
      if (resumes) this.#confirm(copy)
      else copy.armedZxid = zxid
    })
  }

  #reload () {
    this.discard('lagged', false)
    this.maintain()
  }

  /** Uses no promise, because a lease that was applied after a later recall would be revived. */
  #send (copy, method, params, succeeded) {
    copy.link.send(encodeBody(method, params), null, (error, result) => {
      if (copy === this.#copy && error?.code === 'lagged' && !copy.isArmed && copy.position) this.#reload()
      else if (copy === this.#copy && error) this.discard(copy.link.error ? 'unreachable' : error.code)
      else if (copy === this.#copy) succeeded(result)
      else if (!error) copy.link.post('unwatch', copy.number) // an earlier `unwatch` may have overtaken this request
    })
  }

  #confirm (copy) {
    const sent = moment()
    copy.isConfirming = true
    if (this.#maxStaleness === undefined) return this.#requestLease(copy, sent)
    this.#send(copy, 'watch.many', [[[copy.number, this.#root]], { since: copy.since }], ({ zxid, refused }) => {
      const code = refused[0]?.[1]
      if (code === IN_USE) {
        copy.seesAll ||= copy.since === 0
        copy.since = zxid
        this.#renew(copy, sent, this.#maxStaleness)
      } else if (code === LAGGED && copy.since === 0 && copy.armedZxid !== 0) {
        copy.since = copy.armedZxid // the user has permissions, which were set at some time
        this.#confirm(copy)
      } else {
        this.discard(code === NOT_PERMITTED ? 'not_permitted' : 'lagged')
      }
    })
  }

  #requestLease (copy, sent) {
    copy.link.isLeased = true
    this.#send(copy, 'mirror.lease', [copy.number], result => {
      copy.seesAll = result.sees_all
      this.#renew(copy, sent, result.lease_ms)
      if (result.lease_ms === 0) copy.refreshAfter = ageOf(sent) + result.retry_ms
    })
  }

  #renew (copy, sent, validFor) {
    if ((copy.sawAll ??= copy.seesAll) !== copy.seesAll) return this.#reload() // other nodes are visible now
    Object.assign(copy, { confirmedAt: sent, validFor, refreshAfter: validFor / 3, isConfirming: false })
    this.#loop.failures = 0
    this.#loop.activate()
    this.problem = null
  }

  /** Finds out whether a missing path is valid and readable, for later reads. */
  #check (copy, path) {
    const body = encodeBody('stat', [path])
    copy.isChecking = true
    copy.link.send(body, null, error => {
      copy.isChecking = false
      if (copy !== this.#copy || error?.code !== 'no_node') return
      copy.readable.add(path)
      copy.readableBytes += sizeOf(path, null)
      this.#enforceLimit(copy)
    })
  }
}

module.exports = { MirrorLoader }
