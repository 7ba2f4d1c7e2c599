/**
 * Checks and encodes values. A value either keeps its meaning or is rejected here, in the caller: a server closes
 * the connection on a message that exceeds its limits, so a retry could never succeed.
 */
'use strict'

const { isAnyArrayBuffer, isDataView, isMap, isUint8Array } = require('node:util').types
const { Encoder } = require('@msgpack/msgpack')
const { TidelockError, createError } = require('./errors')

const DEPTH_MAX = 16
const REQUEST_BYTES_MAX = (1 << 20) + 3072 // leaves room for the session's options
const LONE_SURROGATE = /\p{Surrogate}/u

const encoder = new Encoder({ useBigInt64: true, ignoreUndefined: true })

const unencodable = text => createError('bad_params', `the request cannot be encoded: ${text}`)
const tooLarge = () => createError('too_large', 'the request exceeds 1 MiB')

/** With useBigInt64, the encoder would write a number beyond 32 bits as a float. */
const wireNumber = n => (n > 0xffffffff || n < -0x80000000) && Number.isSafeInteger(n) ? BigInt(n) : n

/** Copies a value into the types that the encoder writes faithfully. */
class Normalizer {
  #budget

  /** The budget counts a lower bound of the size. It stops structures that share their parts from exploding. */
  constructor (budget) { this.#budget = budget }

  #spend (bytes) {
    if ((this.#budget -= bytes) < 0) throw tooLarge()
  }

  /** `levels` is the number of containers that may still be opened. */
  value (value, levels) {
    if (levels < 0) throw unencodable(`a value contains itself or is nested more than ${DEPTH_MAX} levels deep`)
    this.#spend(1)
    switch (typeof value) {
      case 'string': return this.#text(value)
      case 'number': return wireNumber(value)
      case 'boolean':
      case 'undefined': return value
      case 'bigint':
        if (value < -(2n ** 63n) || value >= 2n ** 64n) throw unencodable('an integer does not fit into 64 bits')
        return value
      case 'object': return value === null ? null : this.#object(value, levels)
      default: throw unencodable(`values of type ${typeof value} are not supported`)
    }
  }

  #text (text) {
    this.#spend(text.length)
    if (LONE_SURROGATE.test(text)) {
      throw unencodable('a string contains an unpaired surrogate, which UTF-8 cannot represent: send a Buffer')
    }
    return text
  }

  #object (value, levels) {
    if (Array.isArray(value)) {
      const copy = []
      for (let i = 0; i < value.length; i++) copy.push(this.value(value[i], levels - 1))
      return copy
    }
    if (isUint8Array(value) || isDataView(value) || isAnyArrayBuffer(value)) {
      this.#spend(value.byteLength)
      return isAnyArrayBuffer(value) ? new Uint8Array(value) : value
    }
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#fields(value, levels)
    return isMap(value) ? this.#map(value, levels) : this.#instance(value, levels)
  }

  #fields (object, levels) {
    const keys = Object.keys(object)
    const copy = keys.includes('__proto__') ? Object.create(null) : {}
    for (const key of keys) {
      const field = object[key]
      if (field !== undefined) copy[this.#text(key)] = this.value(field, levels - 1)
    }
    return copy
  }

  #map (map, levels) {
    for (const key of map.keys()) {
      if (typeof key !== 'string') throw unencodable('the keys of a Map must be strings')
    }
    return this.#fields(Object.fromEntries(map), levels)
  }

  /** An instance of a class is sent as the result of its toJSON method, or else as its public fields. */
  #instance (value, levels) {
    const prototype = Object.getPrototypeOf(value)
    const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null // also from another realm
    if (Object.prototype.toString.call(value) === '[object Object]') {
      if (!isPlain && typeof value.toJSON === 'function') return this.value(value.toJSON(), levels)
      if (isPlain || Object.keys(value).length > 0) return this.#fields(value, levels)
    }
    const type = value.constructor?.name || 'object'
    throw unencodable(`the type ${type} is not supported: convert the value to a string, number, Buffer, array or plain object`)
  }
}

function normalize (value, levels, budget = REQUEST_BYTES_MAX) {
  try {
    return new Normalizer(budget).value(value, levels)
  } catch (cause) {
    if (cause instanceof TidelockError) throw cause
    throw createError('bad_params', `the request cannot be encoded: ${cause?.message}`, undefined, { cause })
  }
}

/** Encodes a value that needs no checks. The result is valid until the next use of the encoder. */
const encodeTrusted = value => encoder.encodeSharedRef(value)

const GET_START = Buffer.from([...encodeTrusted(['get', []]).subarray(1, -1), 0x91, 0xd9]) // one str8 argument

/** Encodes the most frequent request without intermediate copies. Returns null unless the path is short ASCII. */
function encodeGet (path) {
  if (typeof path !== 'string' || path.length > 0xff) return null
  const body = Buffer.allocUnsafe(GET_START.length + 1 + path.length)
  let at = 0
  for (; at < GET_START.length; at++) body[at] = GET_START[at]
  body[at++] = path.length
  for (let i = 0; i < path.length; i++) {
    const code = path.charCodeAt(i)
    if (code >= 0x80) return null
    body[at++] = code
  }
  return body
}

/** Returns the bytes of `method, params`, which end a request message. */
function encodeBody (method, params) {
  if (typeof method !== 'string') throw createError('bad_params', 'the method name must be a string')
  const get = method === 'get' && params.length === 1 && encodeGet(params[0])
  if (get) return get
  const bytes = encodeTrusted(normalize([method, params], DEPTH_MAX))
  if (bytes.length > REQUEST_BYTES_MAX) throw tooLarge()
  return Buffer.from(bytes.subarray(1))
}

/**
 * Encodes a write without its options, which differ between the copies of the write.
 * @returns {{ body: Buffer, options: Record<string, any> }}
 */
function encodeWrite (method, args, options) {
  const body = encodeBody(method, [...args, null]).subarray(0, -1)
  const checked = normalize(options, DEPTH_MAX - 2)
  const optionBytes = Object.keys(checked).length > 0 ? encodeTrusted(checked).length : 0
  if (body.length + optionBytes > REQUEST_BYTES_MAX) throw tooLarge()
  return { body, options: checked }
}

/** Encodes one value as MessagePack. */
const pack = value => Buffer.from(encodeTrusted(normalize(value, 99, Infinity)))

module.exports = { encodeBody, encodeTrusted, encodeWrite, pack, wireNumber }
