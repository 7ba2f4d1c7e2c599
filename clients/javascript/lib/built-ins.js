/** What is particular to the built-in recipes. The rest of the package gets it as parameters. */
'use strict'

/** How to treat the grants of one function. These defaults are those of a declared grant. */
const DECLARED = {
  /** For telemetry. */
  label: 'custom',
  /** The function that ends a grant. If it is empty, the result names it. */
  release: '',
  /** If one of these fields is false in that function's result, the grant was gone. */
  outcomes: ['released'],
  /** The function that reads the time limit. If it is empty, that is FUNCTION._remaining. */
  remaining: '',
  /** Whether its release returns an item, and says whether that was used. */
  isClaim: false,
  /** Whether other code of this client may get the same node, and release it. */
  isShared: false,
  /** Whether only a persistent rejection ends the retries of its acquisition. */
  isPatient: false
}

const kind = (label, release, more = {}) => ({ ...DECLARED, label, release, ...more })
const LOCK = kind('lock', 'lock.release', { remaining: 'lock.remaining' })
const READ_LOCK = kind('read_lock', 'rwlock.release')
const WRITE_LOCK = kind('write_lock', 'rwlock.release')
const KINDS = new Map(Object.entries({
  'election.campaign': kind('election', 'election.resign', { outcomes: ['resigned'], isPatient: true }),
  'id.lease': kind('custom', 'id.release'),
  'lock.acquire': LOCK,
  'lock.acquire_all': LOCK,
  'queue.claim': kind('claim', 'queue.give_back', { outcomes: ['returned', 'done'], isClaim: true }),
  'registry.join': kind('member', 'registry.leave', { outcomes: ['left'], isShared: true }),
  'rwlock.downgrade': READ_LOCK,
  'rwlock.read': READ_LOCK,
  'rwlock.upgrade': WRITE_LOCK,
  'rwlock.write': WRITE_LOCK,
  'semaphore.acquire': kind('semaphore', 'semaphore.release')
}))
const KINDS_BY_RELEASE = new Map([...KINDS.values()].map(each => [each.release, each]))
const ONLY_DELETES = /\.(release|resign)$|^queue\.done$/ // these succeed even on a full disk
const NEVER_WAITS = new RegExp('^(counter\\.(add|get|set)|config\\.(put|get)|id\\.next|' +
  'queue\\.(add|give_back|extend|retry|requeue|remove)|registry\\.(leave|heartbeat))$')

/** The kind of a function's grants. The application's `release` function takes precedence. */
function kindOf (name, release = '') {
  const known = KINDS.get(name) ?? DECLARED
  if (!release || release === known.release) return known
  return { ...(KINDS_BY_RELEASE.get(release) ?? known), label: known.label, release }
}

/** An item's name starts with its priority. */
const putBack = path => taken => ({ name: 'queue.add', args: { path, value: taken.value, priority: parseInt(taken.item, 10) } })

/**
 * Applies to the dedicated methods and to the generic `call` alike. Calls with the same `waitKey` wait for the same
 * thing. `reversal` returns the call that undoes a late result.
 */
function describeCall (name, args) {
  const known = KINDS.get(name)
  return {
    kind: known,
    isRelease: ONLY_DELETES.test(name),
    neverWaits: NEVER_WAITS.test(name),
    waitKey: known && `${name} ${Boolean(args?.reentrant)} ${args?.path ?? JSON.stringify(args?.paths)}`,
    member: known?.isShared ? `${args?.path}/members/${args?.id}` : undefined,
    reversal: name === 'queue.take' ? putBack(args?.path) : undefined
  }
}

module.exports = { DECLARED, describeCall, kindOf }
