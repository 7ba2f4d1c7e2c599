'use strict'

// Node.js defines the symbols of `using` from version 18.18. The fallbacks are those of the common transpilers.
/** @type {typeof Symbol.dispose} */
const dispose = Symbol.dispose ?? /** @type {any} */ (Symbol.for('Symbol.dispose'))
/** @type {typeof Symbol.asyncDispose} */
const asyncDispose = Symbol.asyncDispose ?? /** @type {any} */ (Symbol.for('Symbol.asyncDispose'))

/** Keys of methods that only this package uses. */
const abandon = Symbol('abandon')
const exchange = Symbol('exchange')
const getCore = Symbol('getCore')
const guardedBy = Symbol('guardedBy')
const holding = Symbol('holding')
const interrupt = Symbol('interrupt')
const keepLeased = Symbol('keepLeased')
const limitHold = Symbol('limitHold')
const reference = Symbol('reference')
const retryWith = Symbol('retryWith')
const runBlock = Symbol('runBlock')
const setDeadline = Symbol('setDeadline')
const surrender = Symbol('surrender')

module.exports = {
  abandon, asyncDispose, dispose, exchange, getCore, guardedBy, holding, interrupt, keepLeased, limitHold, reference, retryWith,
  runBlock, setDeadline, surrender
}
