/**
 * Recognizes the usual response to `get`. The general decoder spends most of its time on the 16 keys of this
 * message, and `get` is the only method that is limited by the client rather than by the servers' disks.
 * A message that is incomplete or has any other form is left to the general decoder.
 */
'use strict'

const [BIN8, BIN16, UINT8, UINT16, UINT32, UINT64] = [0xc4, 0xc5, 0xcc, 0xcd, 0xce, 0xcf]

const latin1 = text => Uint8Array.from(Buffer.from(text, 'latin1'))
const key = name => latin1(String.fromCharCode(0xa0 + name.length) + name)

const RESPONSE = latin1('\x94\x01')
const DATA = latin1('\xc0\x83\xa4data')
const STAT = latin1('\xa4stat\x8d')
const ZXID = key('zxid')
const STAT_KEYS = [
  'czxid', 'mzxid', 'pzxid', 'ctime', 'mtime', 'version', 'cversion', 'aversion', 'ephemeralOwner', 'dataLength',
  'numChildren', 'ttl', 'container'
].map(key)

class GetResponseMatcher {
  /** The offset after the message that was matched last. */
  end = 0
  #input = Buffer.alloc(0)
  #failed = false

  /** Returns the message that starts at the offset, or null. */
  match (input, offset) {
    this.#input = input
    this.#failed = false
    this.end = offset
    const msgid = this.#integerAfter(RESPONSE)
    this.#literal(DATA)
    if (this.#failed) return null
    const size = this.#binaryLength()
    const start = this.end
    this.end += size
    const stat = this.#stat()
    const zxid = this.#integerAfter(ZXID)
    if (this.#failed) return null
    const data = Buffer.allocUnsafe(size) // a view of the input would retain other messages
    input.copy(data, 0, start, start + size)
    return [1, msgid, null, { data, stat, zxid }]
  }

  #stat () {
    this.#literal(STAT)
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
  #literal (expected) {
    const input = this.#input
    const at = this.end
    if (at + expected.length >= input.length) return this.#fail()
    for (let i = 0; i < expected.length; i++) if (input[at + i] !== expected[i]) return this.#fail()
    this.end = at + expected.length
  }

  /** Matches an unsigned integer below 2^53. */
  #integerAfter (expected) {
    this.#literal(expected)
    if (this.#failed) return 0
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
    const input = this.#input
    const end = this.end + size
    if (end > input.length) return this.#fail()
    let value = 0
    for (let at = this.end; at < end; at++) value = value * 256 + input[at]
    this.end = end
    return value
  }
}

module.exports = { GetResponseMatcher }
