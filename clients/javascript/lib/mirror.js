/** Reads a subtree from memory, or from a server. tidelock.d.ts documents the methods. */
'use strict'

const { createError, nameSubject } = require('./errors')
const { MirrorLoader } = require('./mirror-loader')
const { checkOptions } = require('./operations')
const { dispose, getCore } = require('./symbols')
const { checkSignal } = require('./time')
const { checkWellFormed } = require('./watch')

/** Options such as `consistency` are not passed on, because a weaker read could be older than the bound. */
const limitsOf = options => ({ timeout: options?.timeout, signal: options?.signal })

function existing (node, operation, path) {
  if (!node) throw nameSubject(createError('no_node', `no_node: ${path}`), { operation, path })
  return node
}

class Mirror {
  #client
  #loader
  #localReads = 0
  #serverReads = 0
  #isClosed = false

  constructor (client, path, options) {
    const { maxStaleness, linearizable = false, maxBytes = 64 << 20, ...unknown } = checkOptions(options)
    if (Object.keys(unknown).length > 0) {
      throw createError('bad_option', 'a mirror accepts only the options maxStaleness, linearizable and maxBytes')
    }
    if (linearizable !== (maxStaleness === undefined)) {
      throw createError('bad_option', 'a mirror needs either maxStaleness or `linearizable: true`, but not both')
    }
    if (!((linearizable || (Number.isFinite(maxStaleness) && maxStaleness > 0)) && maxBytes > 0)) {
      throw createError('bad_option', 'maxStaleness and maxBytes must be positive numbers')
    }
    checkWellFormed(path)
    this.path = path
    this.#client = client
    this.#loader = new MirrorLoader(client[getCore](), client.fullPath(path), maxStaleness, maxBytes)
    this.#loader.maintain()
  }

  get stats () {
    const { bytes, problem } = this.#loader
    return { localReads: this.#localReads, serverReads: this.#serverReads, bytes, problem }
  }

  async get (path, options) {
    const node = this.#find(path, false, options)
    if (node === undefined) {
      const { data, stat } = await this.#client.get(path, limitsOf(options))
      return { data, mzxid: stat.mzxid }
    }
    const { data, mzxid } = existing(node, 'get', path)
    return { data: data === null ? null : Buffer.from(data, 'latin1'), mzxid }
  }

  async exists (path, options) {
    const node = this.#find(path, false, options)
    return (node === undefined ? await this.#client.stat(path, limitsOf(options)) : node) !== null
  }

  async children (path, options) {
    const node = this.#find(path, true, options)
    if (node === undefined) return this.#client.children(path, limitsOf(options))
    return existing(node, 'children', path).children?.list() ?? []
  }

  close () {
    this.#isClosed = true
    this.#loader.close()
  }

  [dispose] () { this.close() }

  #find (path, lists, options) {
    checkSignal(options?.signal)
    if (this.#isClosed || this.#client[getCore]().isClosed) {
      throw createError('closed', 'the mirror or its client was closed')
    }
    const node = this.#loader.find(this.#client.fullPath(path), lists)
    if (node === undefined) this.#serverReads++
    else this.#localReads++
    return node
  }
}

module.exports = { Mirror }
