/** Error classes, and the rules that decide which of the server's errors are retried. */
'use strict'

class TidelockError extends Error {
  /**
   * @param {string} code
   * @param {string} message
   * @param {Record<string, any>} [details]
   * @param {ErrorOptions} [options]
   */
  constructor (code, message, details, options) {
    super(message.startsWith(`${code}:`) ? message : `${code}: ${message}`, options)
    this.name = 'TidelockError' // also in subclasses, because applications compare it
    this.code = code
    this.details = details || {}
    this.maybeDone = false
  }
}

class BadVersionError extends TidelockError {}
class ClosedError extends TidelockError {}
class ConfigError extends TidelockError {}
class DeadlockError extends TidelockError {}
class GuardFailedError extends TidelockError {}
class InvalidArgumentError extends TidelockError {}
class LockLostError extends TidelockError {}
class NodeExistsError extends TidelockError {}
class NoNodeError extends TidelockError {}
class PermissionError extends TidelockError {}
class SessionExpiredError extends TidelockError {}
class TimeoutError extends TidelockError {}
class UnreachableError extends TidelockError {}
class RefusedError extends TidelockError {
  get reason () { return this.details.value?.code }
}

const CLASS_OF_CODE = new Map(Object.entries({
  bad_key: PermissionError,
  bad_option: InvalidArgumentError,
  bad_params: InvalidArgumentError,
  bad_path: InvalidArgumentError,
  bad_version: BadVersionError,
  closed: ClosedError,
  config: ConfigError,
  deadlock: DeadlockError,
  guard_failed: GuardFailedError,
  lock_lost: LockLostError,
  no_node: NoNodeError,
  node_exists: NodeExistsError,
  not_permitted: PermissionError,
  refused: RefusedError,
  session_expired: SessionExpiredError,
  timeout: TimeoutError,
  tls_required: ConfigError,
  too_large: InvalidArgumentError,
  unreachable: UnreachableError,
  wrong_cluster: ConfigError
}))

/**
 * Returns an error of the class that belongs to the code.
 * @param {string} code
 * @param {string} message
 * @param {Record<string, any>} [details]
 * @param {ErrorOptions} [options]
 * @returns {TidelockError}
 */
function createError (code, message, details, options) {
  const ErrorClass = CLASS_OF_CODE.get(code) ?? TidelockError
  return new ErrorClass(code, message, details, options)
}

/** Converts the error of a response. Some responses repeat the code as their message. */
function serverError ({ name, message, details }) {
  const description = name === 'timeout' ? 'the call did not complete within its time limit' : 'the server rejected the request'
  return createError(name, message && message !== name ? message : description, details)
}

/**
 * Returns a copy that names the operation and its path. Made in a promise's handler, its stack shows the callers.
 * @param {TidelockError} error
 */
function nameSubject (error, { operation, path }) {
  const message = `${error.message} (${path ? `${operation} ${path}` : operation})`
  const named = createError(error.code, message, error.details, error.cause ? { cause: error.cause } : undefined)
  return Object.assign(named, { maybeDone: error.maybeDone, operation, path })
}

const RETRY_HERE = new Set(['busy', 'pending'])
const RETRY_ELSEWHERE = new Set(['no_quorum', 'stopping', 'disk_full', 'closed', 'not_attached'])

const isRetryable = error => RETRY_HERE.has(error.code) || RETRY_ELSEWHERE.has(error.code)
/** Whether a retry can succeed without an operator's help. */
const isTemporary = error => isRetryable(error) && !error.details.persistent
const needsOtherServer = error => RETRY_ELSEWHERE.has(error.code) && !error.details.persistent
const endsSession = error => error.code === 'session_expired' || error.code === 'bad_secret'
/** Whether a server has rejected the request for a reason that a retry does not change. */
const isRefusal = error => error instanceof TidelockError && !isTemporary(error)

module.exports = {
  BadVersionError,
  ClosedError,
  ConfigError,
  DeadlockError,
  GuardFailedError,
  InvalidArgumentError,
  LockLostError,
  NodeExistsError,
  NoNodeError,
  PermissionError,
  RefusedError,
  SessionExpiredError,
  TidelockError,
  TimeoutError,
  UnreachableError,
  createError,
  endsSession,
  isRefusal,
  isRetryable,
  isTemporary,
  nameSubject,
  needsOtherServer,
  serverError
}
