/** Versioned configuration values. Reading and following them needs no session. */
'use strict'

const { call, checkData, checkOptions, query, read, splitOptions } = require('../operations')
const { getCore } = require('../symbols')
const { shareTimeout } = require('../time')
const { follow } = require('../watch')

/** A server sends a recipe's string as text whenever it is valid UTF-8. */
const toVersion = (found, flags) =>
  ({ ...found, data: Buffer.from(found.data ?? ''), skipped: Boolean(flags?.skipped), anew: Boolean(flags?.anew) })

class Config {
  #core
  #fullPath

  constructor (client, path) {
    this.#core = client[getCore]()
    this.#fullPath = client.fullPath(path)
    this.path = path
  }

  async get (allOptions) {
    const [args, options] = splitOptions({ path: this.#fullPath }, allOptions, ['version'])
    const found = await this.#ask('config.get', args, options)
    return found ? toVersion(found) : null
  }

  async put (data, allOptions) {
    checkData(data)
    const [args, options] = splitOptions({ path: this.#fullPath, data }, allOptions, ['version', 'keep'])
    return (await call(this.#core, 'config.put', args, options)).version
  }

  async rollback (version, options) {
    return (await call(this.#core, 'config.rollback', { path: this.#fullPath, version }, options)).version
  }

  follow (options) {
    const { signal } = checkOptions(options)
    const cursor = { after: undefined, zxid: undefined }
    return follow(this.#core, this.#fullPath, { signal }, limits => this.#versionsAfter(cursor, limits))
  }

  async * #versionsAfter (cursor, limits) {
    for (let more = true; more;) {
      const page = await this.#page(cursor, limits)
      cursor.after ??= 0
      for (const [i, found] of page.versions.entries()) {
        Object.assign(cursor, { after: found.version, zxid: found.zxid })
        if (!limits.signal?.aborted) yield toVersion(found, i === 0 ? page : null)
      }
      more = page.more && page.versions.length > 0
    }
  }

  async #page (cursor, limits) {
    if (cursor.after !== undefined) return this.#ask('config.history', { path: this.#fullPath, ...cursor }, limits)
    const latest = await this.#ask('config.get', { path: this.#fullPath }, limits)
    return { versions: latest ? [latest] : [], more: false }
  }

  /** After a plain write of the node, the recipe must store a version. That call is idempotent without a session. */
  async #ask (name, args, options) {
    const remaining = shareTimeout(options)
    try {
      return await query(this.#core, name, args, remaining())
    } catch (error) {
      if (error?.code !== 'read_only') throw error
      const { timeout, signal } = remaining()
      return (await read(this.#core, 'call', [name, args], { timeout, signal })).value
    }
  }
}

module.exports = { Config }
