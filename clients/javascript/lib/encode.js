/**
 * Checks and encodes values. A value either keeps its meaning or is rejected here, in the caller: a server closes
 * the connection on a message that exceeds its limits, so a retry could never succeed.
 */
'use strict'

const { types: { isAnyArrayBuffer, isDataView, isMap, isUint8Array } } = require('./node').util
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
  /** Whether the copy contains a Map, because some key is binary. */
  hasMap = false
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
    const keys = [...map.keys()]
    if (keys.every(key => typeof key === 'string')) return this.#fields(Object.fromEntries(map), levels)
    if (!keys.every(key => typeof key === 'string' || isUint8Array(key))) {
      throw unencodable('the keys of a Map must be strings or Buffers')
    }
    this.hasMap = true
    return new Map([...map].filter(([, field]) => field !== undefined)
      .map(([key, field]) => [this.value(key, levels - 1), this.value(field, levels - 1)]))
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

function normalize (value, levels, normalizer = new Normalizer(REQUEST_BYTES_MAX)) {
  try {
    return normalizer.value(value, levels)
  } catch (cause) {
    if (cause instanceof TidelockError) throw cause
    throw createError('bad_params', `the request cannot be encoded: ${cause?.message}`, undefined, { cause })
  }
}

/** Encodes a value that needs no checks. The result is valid until the next use of the encoder. */
const encodeTrusted = value => encoder.encodeSharedRef(value)

/** The encoder writes only text keys, so this writes the containers of a value that has others. */
function encodeWithMaps (value) {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return Buffer.from(encodeTrusted(value))
  const isArray = Array.isArray(value)
  const items = isArray ? value : [...isMap(value) ? value : Object.entries(value)]
  const header = Buffer.of(items.length < 16 ? (isArray ? 0x90 : 0x80) + items.length : isArray ? 0xdd : 0xdf, 0, 0, 0, 0)
  header.writeUInt32BE(items.length, 1)
  return Buffer.concat([header.subarray(0, items.length < 16 ? 1 : 5), ...(isArray ? items : items.flat()).map(encodeWithMaps)])
}

function encodeChecked (value, levels, budget) {
  const normalizer = new Normalizer(budget)
  const copy = normalize(value, levels, normalizer)
  return normalizer.hasMap ? encodeWithMaps(copy) : encodeTrusted(copy)
}

/** Returns the bytes of `method, params`, which end a request message. */
function encodeBody (method, params) {
  if (typeof method !== 'string') throw createError('bad_params', 'the method name must be a string')
  const bytes = encodeChecked([method, params], DEPTH_MAX, REQUEST_BYTES_MAX)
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

/** Adds options to the result of `encodeWrite`. */
function extendOptions (write, more) {
  Object.assign(write.options, normalize(more, DEPTH_MAX - 2))
  if (write.body.length + encodeTrusted(write.options).length > REQUEST_BYTES_MAX) throw tooLarge()
}

/** Encodes one value as MessagePack. */
const pack = value => Buffer.from(encodeChecked(value, 99, Infinity))

module.exports = { encodeBody, encodeTrusted, encodeWrite, extendOptions, pack, wireNumber }
