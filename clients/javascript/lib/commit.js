/**
 * A transaction that is sent together with the release of its grant. Both are ordinary writes of one event-loop
 * turn, so they leave in one socket write, and the session's sequence numbers keep the release behind the transaction.
 */
'use strict'

const { createError } = require('./errors')
const { Grant } = require('./grant')
const { UNGUARDED, outsideBlocks } = require('./guards')
const { withPrefix, write } = require('./operations')
const { getCore, holding } = require('./symbols')
const { checkSignal, onAbort } = require('./time')

function checkRelease (client, method, grant) {
  if (method !== 'multi') throw createError('bad_option', 'the option `release` applies only to `multi`')
  if (!(grant instanceof Grant) || grant.client !== (client[getCore]().bound?.client ?? client)) {
    throw createError('bad_params', 'the option `release` must be a grant of this client')
  }
  if (grant[holding].giveBack) {
    throw createError('bad_params', 'releasing a claim would give its item back: write first, and then call done()')
  }
}

/** The servers would accept the guard while another hold of a re-entrant lock remains. */
async function sendTransaction (core, args, grant, options, signal) {
  checkSignal(options.signal)
  if (!grant.held && !core.isClosed) {
    throw createError('guard_failed', `the lock or other grant ${grant.path} is no longer held, so nothing was written`)
  }
  const isOptedOut = options.guard === UNGUARDED
  const guard = isOptedOut || !('guard' in options) ? [grant] : [grant, options.guard].flat()
  const send = (_core, method, full, all) => write(core, method, full, all, { isOwn: isOptedOut && !core.bound })
  return withPrefix(send, core, 'multi', args, { ...options, guard, signal })
}

/**
 * @param {import('./client').Client} client
 * @param {Record<string, any>} allOptions
 */
async function commit (client, method, args, allOptions) {
  const { release: grant, ...options } = allOptions
  checkRelease(client, method, grant)
  const withdrawal = options.signal ? new AbortController() : undefined
  const signal = withdrawal?.signal
  if (options.signal?.aborted) withdrawal.abort(options.signal.reason)
  const transaction = sendTransaction(client[getCore](), args, grant, options, signal)
  // A release from outside lifts no guard, so the block's later writes fail.
  const release = outsideBlocks(() => grant.release({ timeout: options.timeout, signal }))
  // The release has just aborted the grant's own signal, which must not cancel the transaction.
  const stopListening = onAbort(options.signal?.aborted === false && options.signal, reason => withdrawal.abort(reason))
  // An error of the release is not reported, because the caller might repeat an applied transaction.
  await Promise.allSettled([transaction, release])
  stopListening()
  return transaction
}

module.exports = { commit }
