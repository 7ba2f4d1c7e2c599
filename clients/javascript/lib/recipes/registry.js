/** Service discovery. Listing and following the members needs no session. */
'use strict'

const { isDeepStrictEqual } = require('../node').util
const { Grant, acquire } = require('../grant')
const { call, checkOptions, query, splitOptions } = require('../operations')
const { getCore, reference } = require('../symbols')
const { shareTimeout } = require('../time')
const { follow } = require('../watch')
const { MemberList, toMember } = require('./member-list')
const { Registration, checkState } = require('./registration')

class Membership extends Grant {
  /** The guard keeps a member that was replaced from changing its successor. */
  async update (changes, options) {
    const [, path, id] = /^(.*)\/members\/([^/]+)$/s.exec(this[reference]().path)
    const args = { path, id, state: changes.state, data: changes.data }
    await call(this.client[getCore](), 'registry.update', args, { ...options, guard: [this, options?.guard ?? []].flat() })
  }

  async heartbeat (limits) {
    await call(this.client[getCore](), 'registry.heartbeat', this[reference](), { ...limits, guard: this })
  }
}

class Registry {
  #client
  #fullPath

  constructor (client, path) {
    this.#client = client
    this.#fullPath = client.fullPath(path)
    this.path = path
  }

  async join (id, allOptions) {
    const names = ['data', 'state', 'takeOver', 'healthTimeout']
    const [{ takeOver, healthTimeout, ...args }, options] = splitOptions({ path: this.#fullPath, id }, allOptions, names)
    const member = { ...args, take_over: takeOver, health_timeout: healthTimeout }
    return acquire(this.#client, 'registry.join', member, options, Membership)
  }

  register (id, options) { return new Registration(this.#client, this, id, options) }

  async members (allOptions) {
    const [args, options] = splitOptions({ path: this.#fullPath }, allOptions, ['state'])
    const remaining = shareTimeout(options)
    const members = []
    for (let page = { more: true, after: undefined, members: [] }; page.more;) {
      page = await query(this.#client[getCore](), 'registry.list', { ...args, after: page.after }, remaining())
      members.push(...page.members.map(toMember))
    }
    return members
  }

  follow (options) {
    const { state, signal } = checkOptions(options)
    checkState(state)
    const core = this.#client[getCore]()
    const list = new MemberList(core, this, this.#fullPath)
    const how = { below: '/members', recursive: true, signal, notice: list.notice }
    let seen
    return follow(core, this.#fullPath, how, async function * (limits) {
      const members = (await list.read(limits)).filter(member => !state || member.state === state)
      if (isDeepStrictEqual(members, seen)) return
      seen = members
      yield members.map(member => ({ ...member }))
    })
  }
}

module.exports = { Membership, Registry }
