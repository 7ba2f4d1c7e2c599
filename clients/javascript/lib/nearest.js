/** Finds a much nearer server. clients/WRITING.md has the rules. */
'use strict'

const { Link } = require('./link')
const { after, now } = require('./time')

const PINGS = 5 // the shortest of so many round trips counts
const GAIN_MS = 2 // no server is much nearer than one that responds within this time
const [RETRY_MS, PERIOD_MS] = [1000, 120000] // between checks, with a random factor of 1 to 2
const SURVEY_LIMIT_MS = 10000
const OTHERS_MAX = 7

const isNetwork = address => !address.startsWith('unix:')
const isMuchNearer = (roundTrip, other) => roundTrip <= other / 2 && roundTrip <= other - GAIN_MS
const takeRandom = list => list.splice(Math.floor(Math.random() * list.length), 1)[0]

async function ping (link) {
  const sentAt = now()
  await link.ask('ping')
  return now() - sentAt
}

/** Measures one server. It sends no key, so that it does not count as a connection of the user. */
class Probe {
  hello = {}
  roundTrip = Infinity

  constructor (address, socket) {
    this.address = address
    this.link = new Link(socket, { notified () {}, closed () {} })
    this.finished = this.#run().catch(() => {})
  }

  async #run () {
    this.hello = { ...await this.link.ask('hello', 2) }
    for (let i = 0; i < PINGS; i++) this.roundTrip = Math.min(this.roundTrip, await ping(this.link))
  }

  canReplace (current) {
    return this.hello.ready === true && this.roundTrip < Infinity &&
      ['cluster', 'founding', 'recoveries'].every(name => this.hello[name] === current.hello[name])
  }
}

class Nearest {
  #dial
  #move
  #wait = 0
  #roundTrip = Infinity // the shortest on the current link
  #cancel = () => {}

  /**
   * @param {(address: string) => import('node:net').Socket} dial
   * @param {(address: string) => boolean} move returns false if the client cannot move now
   */
  constructor (dial, move) {
    this.#dial = dial
    this.#move = move
  }

  connected (link, address, listed) {
    const distinct = [...new Set(listed)]
    const others = distinct.filter(other => other !== address && isNetwork(other))
    this.#roundTrip = Infinity
    if (link.zoneCount !== 1 && distinct.length > 1 && others.length > 0 && isNetwork(address)) {
      this.#checkLater(link, address, others, false)
    }
  }

  disconnected () { this.#cancel() }

  #checkLater (link, address, others, isSettled) {
    const wait = isSettled ? PERIOD_MS : this.#wait
    this.#wait = isSettled ? RETRY_MS : Math.min(Math.max(2 * wait, RETRY_MS), PERIOD_MS)
    // A check fails only together with its link.
    this.#cancel = after(wait * (1 + Math.random()), () => this.#check(link, address, others).catch(() => {}))
  }

  async #check (link, address, others) {
    for (let i = 0; i < PINGS; i++) {
      const roundTrip = await ping(link)
      this.#roundTrip = Math.min(this.#roundTrip, roundTrip)
      if (this.#roundTrip < GAIN_MS) return void (this.#wait = RETRY_MS)
    }
    if (link.error) return
    const [current, ...probes] = await this.#survey(address, [...others])
    if (link.error) return
    const usable = probes.filter(probe => probe.canReplace(current))
    const here = Math.min(this.#roundTrip, current.roundTrip)
    const best = Math.min(...usable.map(probe => probe.roundTrip))
    const nearer = usable.filter(({ roundTrip }) => isMuchNearer(roundTrip, here) && !isMuchNearer(best, roundTrip))
    const isSettled = nearer.length === 0 && usable.length === probes.length
    if (nearer.length === 0 || !this.#move(takeRandom(nearer).address)) this.#checkLater(link, address, others, isSettled)
  }

  /** Ends when the current server is measured, because the servers that need longer are not nearer. */
  async #survey (address, others) {
    const addresses = [address]
    while (others.length > 0 && addresses.length <= OTHERS_MAX) addresses.push(takeRandom(others))
    const probes = addresses.map(probed => new Probe(probed, this.#dial(probed)))
    const close = () => {
      cancelLimit()
      for (const probe of probes) probe.link.close(new Error('the latency measurement has ended'))
    }
    const cancelLimit = after(SURVEY_LIMIT_MS, close)
    this.#cancel = close
    await probes[0].finished
    close()
    return probes
  }
}

module.exports = { Nearest }
