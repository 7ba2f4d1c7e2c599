/** Chooses servers, connects to them and performs the handshake, one attempt after another. */
'use strict'

const net = require('./node').net
const { hostname } = require('./node').os
const { basename } = require('./node').path
const { Access, parseAddress } = require('./access')
const { TidelockError, createError, isRefusal } = require('./errors')
const { Link } = require('./link')
const { Nearest } = require('./nearest')
const { Mismatch, Pin } = require('./pin')
const { after, now, retryDelay } = require('./time')
const { connectTls } = require('./tls')

const PROTOCOL = 2
const NAME_LENGTH_MAX = 63
const FAILOVER_MS = 5000 // the pauses between attempts grow only in a longer outage
const [PAUSE_MS_MAX, URGENT_PAUSE_MS_MAX] = [5000, 1000]
const WILDCARD_ADDRESS = /^(0\.0\.0\.0|\[::\]):/
const TLS_ERROR_CODE = /^(?!EAI_)[A-Z]+_/ // system errors such as ECONNRESET have no underscore

/** The name under which operators see this process. Only the program and the host are shortened. */
function processName () {
  const pid = `:${process.pid}`
  const program = basename(process.argv[1] ?? 'node').slice(0, 24)
  return `${program}@${hostname()}`.slice(0, NAME_LENGTH_MAX - pid.length) + pid
}

const printable = name => String(name).replace(/[^!-~]/g, '_').slice(0, NAME_LENGTH_MAX)

class Connector {
  /** The link whose handshake is complete, or null. */
  link = null
  /** Describes the last failure. */
  trouble = 'no server has responded'
  /** The address of the current or last link. */
  address = ''
  cluster
  #owner
  #name
  #access
  #credentials
  #members = []
  #turn = Math.floor(Math.random() * 1000)
  #attempt = null
  #cancelPause = null
  #pauseEnd = 0
  #downSince = 0 // the start of the outage; 0 if there is none
  #hasFailed = false // an attempt in this outage
  #hasMetStranger = false // a server of another cluster, in this outage
  #pin = new Pin()
  #tlsFailures = new Set()
  #nearest = null
  #destination = null // of a move, until it is dialled
  #isMoving = false // the application is not notified of a move that succeeds

  /** @param {import('./core').Core} owner */
  constructor (owner, options) {
    this.#owner = owner
    this.#name = printable(options.name || processName())
    this.#access = new Access(options)
    this.#credentials = this.#access.load()
    this.cluster = options.cluster
    if (!options.ignoreDistance && ['', '0'].includes(process.env.TIDELOCK_IGNORE_DISTANCE ?? '')) {
      this.#nearest = new Nearest(address => this.#dial(parseAddress(address)), address => this.#move(address))
    }
  }

  get founding () { return this.#pin.founding }

  /** Connects, unless a link exists or an attempt is in progress. */
  start () {
    if (!this.#attempt && !this.#cancelPause) this.#connect()
  }

  /** Shortens a long pause, because a call with a time limit is waiting. */
  hurry () {
    if (this.#cancelPause && this.#pauseEnd > now() + URGENT_PAUSE_MS_MAX) this.#pause(retryDelay())
  }

  /** Opens another link to the current server. */
  dialAgain (listener) {
    const link = new Link(this.#dial(parseAddress(this.address)), listener)
    return { link, greeted: link.ask('hello', PROTOCOL, this.#helloOptions()).then(hello => this.#pin.accept(hello)) }
  }

  /** Closes the link. Another attempt follows if the owner still needs a connection. */
  drop (reason) { this.#attempt?.close(reason) }

  stop (reason) {
    this.drop(reason)
    this.#cancelPause?.()
    this.#cancelPause = null
    this.#downSince = 0
  }

  notified (link, name, params) {
    if (link.origin.length === 0) return
    if (name === 'members') this.#learn(params[0])
    else this.#owner.notified(name, params)
  }

  closed (link) {
    const wasReady = this.link === link
    const moveFailed = this.#isMoving
    this.link = this.#attempt = null
    this.#isMoving = this.#destination !== null
    this.#nearest?.disconnected()
    this.#downSince ||= now()
    this.#pause(this.#isMoving ? 0 : this.#pauseMs())
    this.#logClose(wasReady, link.error)
    if (wasReady) {
      this.trouble = link.error.message
      this.#owner.disconnected()
    }
    if ((wasReady && !this.#isMoving) || moveFailed) this.#owner.announce('disconnected', link.error)
  }

  #pause (ms) {
    this.#cancelPause?.()
    this.#pauseEnd = now() + ms
    this.#cancelPause = after(ms, () => {
      this.#cancelPause = null
      if (this.#owner.needsConnection) this.#connect()
      else this.#downSince = 0
    })
  }

  /** In a long outage, each round through the servers ends with a growing pause. */
  #pauseMs () {
    const outage = now() - this.#downSince
    if (outage < FAILOVER_MS || this.#turn % this.#servers().length !== 0) return retryDelay()
    const { isUrgent, session } = this.#owner
    const longest = Math.min(outage / 4, isUrgent ? URGENT_PAUSE_MS_MAX : PAUSE_MS_MAX, (session?.remaining ?? Infinity) / 4)
    return Math.max(retryDelay(), longest * (1 + Math.random()) / 2)
  }

  #logClose (wasReady, error) {
    const cause = error.message
    if (this.#owner.isClosed) return
    if (wasReady) return this.#owner.log(this.#isMoving ? 'info' : 'warning', 'disconnected', { cause })
    if (error instanceof Mismatch) {
      this.#hasFailed &&= this.#hasMetStranger
      this.#hasMetStranger = true
    }
    this.#owner.log(this.#hasFailed ? 'debug' : 'warning', 'connect_failed', { cause })
    this.#hasFailed = true
  }

  #servers () { return [...new Set([...this.#credentials.servers, ...this.#members])] }

  #move (address) {
    if (!this.#owner.canMove) return false
    this.#destination = address
    this.drop(new Error('the client is moving to a nearer server'))
    return true
  }

  async #connect () {
    const fileProblem = this.#reloadCredentials()
    const servers = this.#servers()
    if (servers[this.#turn % servers.length] === this.address) this.#turn++ // the list may have changed
    const address = this.address = this.#destination ?? servers[this.#turn++ % servers.length]
    this.#destination = null
    const socket = this.#dial(parseAddress(address))
    const link = this.#attempt = new Link(socket, this)
    const cancelLimit = after(this.#owner.handshakeLimit, () => link.close(new Error('the server did not respond')))
    try {
      await this.#hello(link)
      await this.#owner.attach(link)
      if (link.error) throw link.error
    } catch (error) {
      link.close(error)
      this.trouble = `${address}: ${link.error.message}${fileProblem}`
      return this.#failed(link.error, address, servers.length)
    } finally {
      cancelLimit()
    }
    this.#tlsFailures.clear()
    this.link = link
    this.#downSince = 0
    this.#hasFailed = this.#hasMetStranger = false
    this.#owner.log('info', 'connected')
    const hasMoved = this.#isMoving
    this.#isMoving = false
    this.#nearest?.connected(link, address, this.#credentials.servers)
    this.#owner.connected(link)
    if (!hasMoved) this.#owner.announce('connected')
  }

  /** A file that is being replaced must not cost the session, so the last valid credentials stay in use. */
  #reloadCredentials () {
    try {
      this.#credentials = this.#access.load()
      return ''
    } catch (error) {
      return ` (${error.message})`
    }
  }

  #dial (target) {
    const { trust, cluster } = this.#credentials
    const options = { ...target, autoSelectFamily: true } // tries every address of a name, as Node.js 20 does by default
    return trust && !target.path ? connectTls(options, trust, cluster) : net.connect(options)
  }

  #helloOptions () {
    const { trust, key } = this.#credentials
    return { cluster: this.cluster, key: trust || this.address.startsWith('unix:') ? key : undefined }
  }

  async #hello (link) {
    const options = this.#helloOptions()
    const user = [options.key?.replace(/(\.[^.]*){2}$/, ''), this.#credentials.trust, this.address.startsWith('unix:')]
    const hello = await link.ask('hello', PROTOCOL, { members: true, packed_stat: true, ...options })
    this.#pin.accept(hello)
    link.origin = [...user, hello.founding, hello.recoveries]
    this.cluster = hello.cluster // detects an address that is reassigned to another cluster
    link.zoneCount = hello.zone_count ?? 1
    this.#learn(hello.members)
    link.ask('client.name', this.#name).catch(() => {})
  }

  #learn (members) {
    this.#members = members.map(member => member.client)
      .filter(address => address && !WILDCARD_ADDRESS.test(address) && parseAddress(address))
  }

  /** Reports the failures that further attempts are unlikely to cure. */
  #failed (error, address, serverCount) {
    if (isRefusal(error)) return this.#owner.refused(error)
    if (error instanceof TidelockError || !TLS_ERROR_CODE.test(error.code)) return
    this.#tlsFailures.add(address)
    if (this.#tlsFailures.size >= serverCount) {
      this.#owner.refused(createError('unreachable', this.trouble, undefined, { cause: error }))
    }
  }
}

module.exports = { Connector }
