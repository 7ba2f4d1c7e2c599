/** Splits a byte stream into messages and decodes them. Bin becomes Buffer, and integers beyond 2^53 become BigInt. */
'use strict'

const { DecodeError, Decoder } = require('@msgpack/msgpack')

const MESSAGE_BYTES_MAX = 64 << 20 // far above what a server sends
// Copying and starting the library cost as much as a small message, so adjacent messages are decoded together. Copies
// below this size share the memory of Node's pool anyway.
const BATCH_BYTES = 4000
const [UINT64, INT64, STR8, STR32] = [0xcf, 0xd3, 0xd9, 0xdb]

// For the type bytes from 0xc4: the size of the length field, the fixed bytes after it, and the values per unit of
// length (0 if the length counts bytes).
const LAYOUTS = [
  [1, 0, 0], [2, 0, 0], [4, 0, 0], // bin
  [1, 1, 0], [2, 1, 0], [4, 1, 0], // ext
  ...[4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17].map(size => [0, size, 0]), // float, uint, int, fixext
  [1, 0, 0], [2, 0, 0], [4, 0, 0], // str
  [2, 0, 1], [4, 0, 1], [2, 0, 2], [4, 0, 2] // array, map
]

/** By default, the library rounds large integers, and drops a byte order mark at the start of a long string. */
function wouldChange (type, data, at) {
  if (type === UINT64) return data[at] > 0 || data[at + 1] >= 0x20
  if (type >= STR8 && type <= STR32) return data[at] === 0xef && data[at + 1] === 0xbb && data[at + 2] === 0xbf
  return type === INT64
}

/**
 * Finds the end of the value that starts at `at`. If the value is incomplete, `end` exceeds the length of the
 * data, and is a lower bound of the length that is needed.
 */
function scan (data, at) {
  let needsCare = false
  for (let values = 1; values > 0; values--) {
    if (at >= data.length) return { end: at + values, needsCare }
    const type = data[at++]
    if (type < 0x80 || type >= 0xe0) continue
    if (type < 0x90) values += 2 * (type & 15)
    else if (type < 0xa0) values += type & 15
    else if (type < 0xc0) at += type & 31
    else if (type >= 0xc4) {
      const layout = LAYOUTS[type - 0xc4]
      let length = 0
      for (let i = 0; i < layout[0]; i++) length = length * 256 + (data[at++] ?? 0)
      needsCare ||= wouldChange(type, data, at)
      at += layout[1] + (layout[2] ? 0 : length)
      values += layout[2] * length
    }
  }
  return { end: at, needsCare }
}

function prefixedKey (bytes) {
  const text = bytes.toString()
  return Buffer.from(text).equals(bytes) ? `.${text}` : `#${bytes.toString('hex')}`
}

// The library rejects the key __proto__ and keys that are not text, so the careful path prefixes every key.
const CAREFUL = {
  useBigInt64: true,
  keyDecoder: { canBeCached: () => true, decode: (bytes, at, length) => prefixedKey(bytes.subarray(at, at + length)) },
  mapKeyConverter: key => typeof key === 'string' ? key : Buffer.isBuffer(key) ? prefixedKey(key) : `.${key}`
}

/** Takes the types from one decoding of a value, and the bytes of its strings from another. */
function merge (typed, raw) {
  if (typeof typed === 'string') return raw.toString()
  if (typeof typed === 'bigint') return Number.isSafeInteger(Number(typed)) ? Number(typed) : typed
  if (typeof typed !== 'object' || typed === null || typed instanceof Uint8Array) return typed
  if (Array.isArray(typed)) return typed.map((item, i) => merge(item, raw[i]))
  /** @type {[any, any][]} */
  const entries = Object.keys(typed)
    .map(key => [key[0] === '#' ? Buffer.from(key.slice(1), 'hex') : key.slice(1), merge(typed[key], raw[key])])
  return entries.every(([key]) => typeof key === 'string') ? Object.fromEntries(entries) : new Map(entries)
}

const decoder = new Decoder()

/** Returns the values in a range. Decoded Buffers are views of a copy, so that they do not retain the whole input. */
function decode (data, start, { end, needsCare }) {
  const bytes = Buffer.allocUnsafe(end - start)
  data.copy(bytes, 0, start, end)
  try {
    if (!needsCare) return [...decoder.decodeMulti(bytes)]
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
  }
  const carefully = rawStrings => [...new Decoder({ ...CAREFUL, rawStrings }).decodeMulti(bytes)]
  return merge(carefully(false), carefully(true))
}

/** Returns the value at an offset and the offset after it. Throws a RangeError if the value is incomplete. */
function unpack (data, at = 0) {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength)
  const extent = scan(bytes, at)
  if (extent.end > bytes.length) throw new RangeError('the MessagePack value is incomplete')
  return [decode(bytes, at, extent)[0], extent.end]
}

/** Gives the fields of a packed stat their names. */
function statOf (stat) {
  const [
    czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, ephemeralOwner, dataLength, numChildren, ttl, container
  ] = stat
  return {
    czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, ephemeralOwner, dataLength, numChildren, ttl, container
  }
}

class MessageReader {
  #chunks = []
  #buffered = 0
  #needed = 1

  /** Calls `receive(message, size)` for each message that the chunk completes. */
  push (chunk, receive) {
    this.#chunks.push(chunk)
    this.#buffered += chunk.length
    if (this.#buffered < this.#needed) return
    const data = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    let at = 0
    let next = scan(data, 0)
    while (next.end <= data.length) {
      const batch = { end: at, needsCare: false }
      const sizes = []
      do {
        sizes.push(next.end - batch.end)
        batch.end = next.end
        batch.needsCare ||= next.needsCare
        next = scan(data, next.end)
      } while (next.end <= Math.min(data.length, at + BATCH_BYTES))
      decode(data, at, batch).forEach((message, i) => receive(message, sizes[i]))
      at = batch.end
    }
    this.#chunks = at < data.length ? [data.subarray(at)] : []
    this.#buffered = data.length - at
    this.#needed = next.end - at
    if (this.#needed > MESSAGE_BYTES_MAX) throw new Error('a message exceeds 64 MiB')
  }
}

module.exports = { MessageReader, statOf, unpack }
