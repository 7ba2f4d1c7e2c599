/** The CommonJS entry point. tidelock.mjs exports the same objects, so `instanceof` works across both. */
'use strict'

const { Client } = require('./lib/client')
const { unpack } = require('./lib/decode')
const { pack } = require('./lib/encode')
const errors = require('./lib/errors')
const { Grant } = require('./lib/grant')
const { UNGUARDED } = require('./lib/guards')
const { Mirror } = require('./lib/mirror')
const { Watch } = require('./lib/watch')

exports.connect = options => Client.connect(options)
exports.Client = Client
exports.Grant = Grant
exports.Mirror = Mirror
exports.Watch = Watch
exports.UNGUARDED = UNGUARDED
exports.pack = pack
exports.unpack = unpack

exports.BadVersionError = errors.BadVersionError
exports.ClosedError = errors.ClosedError
exports.ConfigError = errors.ConfigError
exports.DeadlockError = errors.DeadlockError
exports.GuardFailedError = errors.GuardFailedError
exports.InvalidArgumentError = errors.InvalidArgumentError
exports.LockLostError = errors.LockLostError
exports.NodeExistsError = errors.NodeExistsError
exports.NoNodeError = errors.NoNodeError
exports.PermissionError = errors.PermissionError
exports.RefusedError = errors.RefusedError
exports.SessionExpiredError = errors.SessionExpiredError
exports.TidelockError = errors.TidelockError
exports.TimeoutError = errors.TimeoutError
exports.UnreachableError = errors.UnreachableError
