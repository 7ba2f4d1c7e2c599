/** Service discovery. Listing and following the members needs no session. */
'use strict'

const { isDeepStrictEqual } = require('../node').util
const { Grant, acquire } = require('../grant')
const { UNGUARDED } = require('../guards')
const { queryPages } = require('../listing')
const { OWN, call, checkOptions, splitOptions } = require('../operations')
const { getCore, reference } = require('../symbols')
const { follow } = require('../watch')
const { MemberList, toMember } = require('./member-list')
const { Registration, checkState } = require('./registration')

class Membership extends Grant {
  /** The guard keeps a member that was replaced from changing its successor. */
  async update (changes, options) {
    const [, path, id] = /^(.*)\/members\/([^/]+)$/s.exec(this[reference]().path)
    const args = { path, id, state: changes.state, data: changes.data }
    const others = 'guard' in checkOptions(options) && options.guard !== UNGUARDED ? options.guard : []
    await call(this.client[getCore](), 'registry.update', args, { ...options, guard: [this, others].flat() }, OWN)
  }

  async heartbeat (limits) {
    await call(this.client[getCore](), 'registry.heartbeat', this[reference](), { ...limits, guard: this }, OWN)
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
    return acquire(this.#client, 'registry.join', member, options, { Class: Membership })
  }

  register (id, options) { return new Registration(this.#client, this, id, options) }

  async members (allOptions) {
    const [args, options] = splitOptions({ path: this.#fullPath }, allOptions, ['state'])
    const pages = await queryPages(this.#client[getCore](), 'registry.list', args, options)
    return pages.flatMap(page => page.members.map(toMember))
  }

  follow (options) {
    const { state, signal } = checkOptions(options)
    checkState(state)
    const core = this.#client[getCore]()
    const list = new MemberList(core, this.#fullPath)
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
