/** Service discovery. Listing and following the members needs no session. */
'use strict'

const { isDeepStrictEqual } = require('node:util')
const { Grant, acquire } = require('../grant')
const { call, query, splitOptions } = require('../operations')
const { getCore } = require('../symbols')
const { shareTimeout } = require('../time')
const { follow } = require('../watch')

class Membership extends Grant {
  /** The guard keeps a member that was replaced from changing its successor. */
  async update (changes, options) {
    const [, path, id] = /^(.*)\/members\/([^/]+)$/s.exec(this.path)
    const args = { path, id, state: changes.state, data: changes.data }
    await call(this.client[getCore](), 'registry.update', args, { ...options, guard: [this, options?.guard ?? []].flat() })
  }

  async heartbeat (limits) { await call(this.client[getCore](), 'registry.heartbeat', this.toJSON(), { ...limits, guard: this }) }
}

class Registry {
  #client

  constructor (client, path) {
    this.#client = client
    this.path = path
  }

  async join (id, { takeOver = undefined, healthTimeout = undefined, ...allOptions } = {}) {
    const member = { path: this.path, id, take_over: takeOver, health_timeout: healthTimeout }
    const [args, options] = splitOptions(member, allOptions, ['data', 'state'])
    return acquire(this.#client, 'registry.join', args, options, Membership)
  }

  async members (allOptions) {
    const [args, options] = splitOptions({ path: this.path }, allOptions, ['state'])
    const remaining = shareTimeout(options)
    const members = []
    for (let page = { more: true, after: undefined, members: [] }; page.more;) {
      page = await query(this.#client[getCore](), 'registry.list', { ...args, after: page.after }, remaining())
      for (const member of page.members) members.push({ ...member, data: String(member.data ?? '') })
    }
    return members
  }

  follow ({ state = undefined, signal = undefined } = {}) {
    const registry = this
    let seen
    return follow(this.#client[getCore](), `${this.path}/members`, { recursive: true, signal }, async function * (limits) {
      const members = await registry.members({ ...limits, state })
      if (isDeepStrictEqual(members, seen)) return
      seen = members
      yield members.map(member => ({ ...member }))
    })
  }
}

module.exports = { Membership, Registry }
