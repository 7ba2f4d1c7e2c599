/**
 * Recognizes the usual response to `get`, which the general decoder would make about 40 percent slower because of
 * the 13 keys of its `stat`.
 * A message that is incomplete or has any other form is left to the general decoder.
 */
'use strict'

const [BIN8, BIN16, UINT8, UINT16, UINT32, UINT64] = [0xc4, 0xc5, 0xcc, 0xcd, 0xce, 0xcf]

/** Prepares at least four bytes for a comparison in words. The last word may overlap the one before it. */
function literal (text) {
  const bytes = Buffer.from(text, 'latin1')
  const words = []
  for (let at = 0; at < bytes.length - 4; at += 4) words.push(bytes.readInt32LE(at))
  return { size: bytes.length, words: Int32Array.from(words), last: bytes.readInt32LE(bytes.length - 4) }
}

const key = name => literal(String.fromCharCode(0xa0 + name.length) + name)

const GET = literal('\xc0\x83\xa4data')
const STAT = literal('\xa4stat\x8d')
const ZXID = key('zxid')
const STAT_KEYS = [
  'czxid', 'mzxid', 'pzxid', 'ctime', 'mtime', 'version', 'cversion', 'aversion', 'ephemeralOwner', 'dataLength',
  'numChildren', 'ttl', 'container'
].map(key)

class ResponseMatcher {
  /** The offset after the message that was matched last. */
  end = 0
  #input = Buffer.alloc(0)
  #view = new DataView(new ArrayBuffer(0))
  #failed = false

  /** Returns the message that starts at the offset, or null. */
  match (input, offset) {
    if (offset + 2 >= input.length || input[offset] !== 0x94 || input[offset + 1] !== 1) return null
    if (input !== this.#input) this.#view = new DataView(input.buffer, input.byteOffset, input.length)
    this.#input = input
    this.#failed = false
    this.end = offset + 2
    const msgid = this.#integer()
    const result = !this.#failed && this.#accept(GET) ? this.#get() : this.#fail()
    return this.#failed ? null : [1, msgid, null, result]
  }

  #get () {
    const size = this.#binaryLength()
    const start = this.end
    this.end += size
    const stat = this.#stat()
    const zxid = this.#integerAfter(ZXID)
    if (this.#failed) return null
    const data = Buffer.allocUnsafe(size) // a view of the input would retain other messages
    this.#input.copy(data, 0, start, start + size)
    return { data, stat, zxid }
  }

  #stat () {
    if (!this.#accept(STAT)) this.#fail()
    return {
      czxid: this.#integerAfter(STAT_KEYS[0]),
      mzxid: this.#integerAfter(STAT_KEYS[1]),
      pzxid: this.#integerAfter(STAT_KEYS[2]),
      ctime: this.#integerAfter(STAT_KEYS[3]),
      mtime: this.#integerAfter(STAT_KEYS[4]),
      version: this.#integerAfter(STAT_KEYS[5]),
      cversion: this.#integerAfter(STAT_KEYS[6]),
      aversion: this.#integerAfter(STAT_KEYS[7]),
      ephemeralOwner: this.#integerAfter(STAT_KEYS[8]),
      dataLength: this.#integerAfter(STAT_KEYS[9]),
      numChildren: this.#integerAfter(STAT_KEYS[10]),
      ttl: this.#integerAfter(STAT_KEYS[11]),
      container: this.#integerAfter(STAT_KEYS[12])
    }
  }

  #fail () {
    this.#failed = true
    return 0
  }

  /** Every literal is followed by a value, so this also checks that the value's first byte is there. */
  #accept ({ size, words, last }) {
    const view = this.#view
    const at = this.end
    if (at + size >= this.#input.length || view.getInt32(at + size - 4, true) !== last) return false
    for (let i = 0; i < words.length; i++) if (view.getInt32(at + 4 * i, true) !== words[i]) return false
    this.end = at + size
    return true
  }

  #integerAfter (expected) { return this.#accept(expected) ? this.#integer() : this.#fail() }

  /** Matches an unsigned integer below 2^53. */
  #integer () {
    const type = this.#input[this.end++]
    if (type < 0x80) return type
    if (type === UINT8) return this.#bigEndian(1)
    if (type === UINT16) return this.#bigEndian(2)
    if (type === UINT32) return this.#bigEndian(4)
    const value = type === UINT64 ? this.#bigEndian(4) * 2 ** 32 + this.#bigEndian(4) : Infinity
    return value <= Number.MAX_SAFE_INTEGER ? value : this.#fail()
  }

  /** Longer data rarely arrives in one chunk. */
  #binaryLength () {
    const type = this.#input[this.end++]
    return type === BIN8 || type === BIN16 ? this.#bigEndian(type === BIN8 ? 1 : 2) : this.#fail()
  }

  #bigEndian (size) {
    const at = this.end
    if (at + size > this.#input.length) return this.#fail()
    this.end = at + size
    return size === 4 ? this.#view.getUint32(at) : size === 2 ? this.#view.getUint16(at) : this.#input[at]
  }
}

module.exports = { ResponseMatcher }
