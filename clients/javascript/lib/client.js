/** The public client. tidelock.d.ts documents its methods. */
'use strict'

const { EventEmitter } = require('./node').events
const { inspect } = require('./node').util
const { commit } = require('./commit')
const { Core } = require('./core')
const { putRecipes } = require('./deployment')
const { createError } = require('./errors')
const { acquireAny, checkWork } = require('./grant')
const { listChildren } = require('./listing')
const { lockRequest } = require('./middleware')
const { Mirror } = require('./mirror')
const { OWN, call, checkOptions, query, read, withPrefix, write } = require('./operations')
const { Config } = require('./recipes/config')
const { Counter } = require('./recipes/counter')
const { Election, lead, whileLeading } = require('./recipes/election')
const locks = require('./recipes/locks')
const { PartitionsLoop } = require('./recipes/partitions')
const { Queue } = require('./recipes/queue')
const { Registry } = require('./recipes/registry')
const { asyncDispose, getCore, guardedBy, runBlock } = require('./symbols')
const { Watch } = require('./watch')

/** The spellings that are mistaken for each option of `connect`, in lower case and without separators. */
const SPELLINGS = Object.entries({
  access: /^access(file)?$/,
  cluster: /^cluster$/,
  credentials: /^credentials$/,
  ignoreDistance: /^ignoredistance$/,
  lazy: /^lazy(connect)?$/,
  prefix: /^prefix$/,
  reopenSession: /^reopen(sessions?)?$/,
  servers: /^servers$/,
  session: /^session(timeout)?(ms)?$/,
  timeout: /^(connect(ion)?)?timeout(ms)?$/,
  tls: /^tls$/
})

/** Other unknown names are ignored, because applications pass objects that also contain their own settings. */
function checkConnectOptions (given) {
  const options = typeof given === 'string' ? { servers: given } : checkOptions(given)
  for (const name of Object.keys(options)) {
    const [meant] = SPELLINGS.find(([, pattern]) => pattern.test(name.toLowerCase().replace(/[-_]/g, ''))) ?? []
    if (meant && !(meant in options)) throw createError('bad_option', `connect() has no option ${name}: use ${meant}`)
  }
  return options
}

class Client extends EventEmitter {
  #core

  static async connect (options) {
    const client = new Client(checkConnectOptions(options))
    if (options?.lazy) client.#core.startInBackground()
    else await client.#core.start(options?.signal)
    return client
  }

  constructor (options) {
    super()
    this.#core = new Core(options, (event, value) => this.emit(event, value))
  }

  get id () { return this[getCore]().sessionInfo.id }
  get timeout () { return this[getCore]().sessionInfo.timeout }
  get cluster () { return this[getCore]().cluster }
  get hasSession () { return !this[getCore]().isClosed && Boolean(this[getCore]().session?.isAlive) }
  get over () { return this[getCore]().writeError }

  status () { return this[getCore]().status }

  async openSession (options) {
    await this[getCore]().openSession(checkOptions(options))
    this[getCore]().fence.lostNodes.clear()
  }

  async close (options) { await this[getCore]().close(checkOptions(options)) }
  [asyncDispose] () { return this.close() }

  // Leases

  async keep (options) {
    const { handle } = await this.call('_lease.keep', { ttl: this[getCore]().leaseMs }, options)
    await this[getCore]().closeWithoutSession()
    return handle
  }

  async renewLease (handle, options) {
    const { token, guards } = await call(this[getCore](), '_lease.renew', { handle }, options, OWN)
    return Object.assign(guards.map(([path, each]) => ({ path, token: each })), { token })
  }

  async releaseLease (handle, options) {
    return (await call(this[getCore](), '_lease.release', { handle }, options, OWN)).released
  }

  // Nodes

  async get (path, options) {
    const { data, stat } = await read(this[getCore](), 'get', [this[getCore]().prefix.add(path)], options)
    return { data, version: stat.version, token: stat.czxid, stat }
  }

  async stat (path, options) {
    try {
      return (await this.read('stat', [path], options)).stat
    } catch (error) {
      if (error?.code === 'no_node' && !options?.signal?.aborted) return null
      throw error
    }
  }

  children (path, options) { return listChildren(this[getCore](), path, options) }
  async create (path, data, options) { return (await withPrefix(write, this[getCore](), 'create', [path, data], options)).path }
  async set (path, data, options) { return (await withPrefix(write, this[getCore](), 'set', [path, data], options)).stat.version }
  async put (path, data, options) { return (await withPrefix(write, this[getCore](), 'put', [path, data], options)).stat.version }
  async delete (path, options) { await withPrefix(write, this[getCore](), 'delete', [path], options) }
  mirror (path, options) { return new Mirror(this, path, options) }
  watch (path, options) { return new Watch(this[getCore](), path, options) }

  // Locks and elections

  mutex (path, options) { return new locks.Mutex(this, path, options) }
  lock (path, options) { return locks.lock(this, path, options) }
  lockAll (paths, options) { return locks.lockAll(this, paths, options) }
  readLock (path, options) { return locks.readLock(this, path, options) }
  writeLock (path, options) { return locks.writeLock(this, path, options) }
  semaphore (path, options) { return locks.semaphore(this, path, options) }
  lockRequest (path, options) { return lockRequest(this, path, options) }
  lead (path, value, options) { return lead(this, path, value, options) }
  acquire (name, args, options) { return acquireAny(this, name, args, options) }

  async withGrant (name, args, work, options) {
    checkWork(work)
    const grant = await this.acquire(name, args, options)
    return grant && grant[runBlock](work)
  }

  async withLock (path, work, options) {
    checkWork(work)
    const lock = await this.lock(path, options)
    return lock && lock[runBlock](work)
  }

  async whileLeading (path, value, work, options) {
    checkWork(work)
    return whileLeading(this, path, value, work, options)
  }

  async * leaders (path, { signal = undefined } = {}) {
    try {
      for (let after; ;) {
        const seen = await call(this[getCore](), 'election.observe', { path: this.fullPath(path), after }, { signal }, OWN)
        yield seen?.value
        after = seen?.after ?? 0
      }
    } catch (error) {
      if (!signal?.aborted) throw error
    }
  }

  // Other recipes

  async putRecipes (directory, options) { return putRecipes(this[getCore](), directory, checkOptions(options)) }
  async runPartitions (path, count, task, options) { await new PartitionsLoop(this, path, count, task, options).run() }
  election (path) { return new Election(this, path) }
  config (path) { return new Config(this, path) }
  queue (path) { return new Queue(this, path) }
  counter (path) { return new Counter(this, path) }
  registry (path) { return new Registry(this, path) }

  // Untyped requests

  fullPath (path) { return this[getCore]().prefix.add(path) }
  async call (name, args, options, release) {
    return call(this[getCore](), name, this[getCore]().prefix.checked(args), options, { back: release ?? undefined })
  }

  async query (name, args, options) { return query(this[getCore](), name, this[getCore]().prefix.checked(args), options) }
  async read (method, args, options) { return withPrefix(read, this[getCore](), method, args, options) }
  async write (method, args, options) {
    if ('release' in checkOptions(options)) return commit(this, method, args, options)
    return withPrefix(write, this[getCore](), method, args, options)
  }

  toJSON () { return { cluster: this.cluster, id: this.id, hasSession: this.hasSession } }
  [inspect.custom] (_depth, options) { return `Client ${inspect(this.toJSON(), options)}` }
  [getCore] () { return this.#core }

  /** A view differs only in its core, so the methods above never use `#core` directly. */
  [guardedBy] (grant) {
    const core = this.#core.view(grant)
    return new Proxy(this, { get: (client, key, view) => key === getCore ? () => core : Reflect.get(client, key, view) })
  }
}

module.exports = { Client }
