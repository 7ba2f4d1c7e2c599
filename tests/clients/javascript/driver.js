/** Lets the conformance suite drive the JavaScript client through its public API. */
'use strict'

const { AsyncResource } = require('node:async_hooks')
const { channel } = require('node:diagnostics_channel')
const { once } = require('node:events')
const readline = require('node:readline')
const { NoNodeError, TidelockError, UNGUARDED, connect, pack, unpack } = require('tidelock')

/** Items for the command `next`, from a source that runs until `stop`. */
class Stream {
  controller = new AbortController()
  finished = null
  #items = []
  #error = null
  #wake = null

  put (item) {
    this.#items.push(item)
    this.#wake?.()
  }

  run (source) {
    this.finished = source(this.controller.signal).catch(error => {
      this.#error = error
      this.#wake?.()
    })
  }

  async next (ms) {
    if (this.#items.length === 0 && !this.#error) {
      let timer
      await new Promise(resolve => { timer = setTimeout(this.#wake = resolve, ms) })
      clearTimeout(timer)
    }
    if (this.#items.length === 0 && this.#error) throw this.#error
    return this.#items.shift()
  }

  async stop () {
    this.controller.abort()
    await this.finished
  }
}

const send = response => process.stdout.write(pack(response).toString('hex') + '\n')
const emit = (...event) => send([0, null, event])

/** The code of a block or of a leader's task. It ends only when the suite tells it to. */
class Body {
  tells = new Stream()

  constructor (id) {
    this.id = id
    this.client = client
    bodies.set(id, this)
  }

  /** Resolves to `return` or `undecided`. */
  async run (grant) {
    const interrupted = () => emit('interrupted', this.id)
    this.scope = new AsyncResource('body')
    emit('entered', this.id, grant.token)
    if (grant.signal.aborted) interrupted()
    grant.signal.addEventListener('abort', interrupted)
    try {
      let what
      while ((what = await this.tells.next(2 ** 30)) === 'close') {
        await this.client.close()
        emit('closed', this.id)
      }
      if (what === 'throw') throw new TidelockError('thrown', 'the body threw its own error')
      return what
    } finally {
      grant.signal.removeEventListener('abort', interrupted)
      emit('left', this.id)
    }
  }
}

const snakeCase = object => Object.fromEntries(Object.entries(object)
  .map(([name, value]) => [name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`), value]))

let isLogging = false
const logChannel = channel('tidelock')
logChannel.subscribe(({ event, level: _level, message: _message, ...fields }) => {
  if (isLogging) emit('log', event, snakeCase(fields))
})

let client
const bodies = new Map()
const grants = new Map()
const streams = new Map()
const running = new Map()
let mirror
const given = value => value ?? undefined
const view = key => key?.startsWith('view:') ? grants.get(key.slice('view:'.length)).guarded : client
const guarded = key => key && view(key) === client ? { guard: key === 'unguarded' ? UNGUARDED : grants.get(key) ?? null } : {}

function openStream (key) {
  const stream = new Stream()
  streams.set(key, stream)
  return stream
}

function keep (key, grant) {
  if (!grant) return null
  grants.set(key, grant)
  return grant.data ? [grant.path, grant.token, grant.data] : [grant.path, grant.token]
}

const lockTimes = o => ({ delay: given(o.delay_ms), maxHold: given(o.max_hold_ms), minHold: given(o.min_hold_ms) })

const acquirers = {
  lock: (path, o, limits) => client.lock(path, { ...limits, reentrant: given(o.reentrant), ...lockTimes(o) }),
  locks: (_, o, limits) => client.lockAll(o.paths, { ...limits, ...lockTimes(o) }),
  read: (path, o, limits) => client.readLock(path, { ...limits, reentrant: given(o.reentrant) }),
  write: (path, o, limits) => client.writeLock(path, { ...limits, reentrant: given(o.reentrant) }),
  semaphore: (path, o, limits) => client.semaphore(path, { ...limits, limit: given(o.limit), weight: given(o.weight) }),
  upgrade: (key, _, limits) => grants.get(key).upgrade(limits),
  claim: (path, o, limits) => client.queue(path).claim({ ...limits, lease: given(o.lease_ms) }),
  join: (path, o, { signal, timeout }) =>
    client.registry(path).join(o.id, { signal, timeout, data: given(o.data), healthTimeout: given(o.health_timeout_ms) })
}

const acquirerOf = name =>
  acquirers[name] ?? ((_, o, limits) => client.acquire(name, o.args, { ...limits, release: given(o.release) }))

// Each command gets its signal and its timeout as the first argument.
const commands = {
  async connect (_, { servers, session_ms: session, timeout_ms: timeout, cluster, access, reopen, ...more }) {
    isLogging = Boolean(more.log)
    bodies.clear()
    grants.clear()
    const ignoreDistance = more.ignore_distance
    client = await connect({
      servers, session: session === 0 ? false : session, timeout, cluster, access, reopenSession: reopen, ignoreDistance,
      prefix: more.prefix, lease: more.lease_ms
    })
    const events = openStream('session')
    client.on('expired', () => events.put(['expired'])).on('opened', () => events.put(['opened']))
  },
  close (_, key) {
    const closing = client
    if (!key || grants.get(key).signal.aborted) return closing.close()
    return new Promise(resolve => grants.get(key).signal.addEventListener('abort', () => resolve(closing.close())))
  },
  keep: limits => client.keep(limits),
  async renew_lease (limits, handle) {
    return grants.set('lease', await client.renewLease(handle, limits)).get('lease').token
  },
  release_lease: (limits, handle) => client.releaseLease(handle, limits),
  block (_, id, key) {
    const body = new Body(id)
    return grants.get(key).use(async grant => await body.run(grant) === 'return' && grant.done ? grant.done() : undefined)
  },
  loop ({ signal }, id, path) {
    const body = new Body(id)
    return client.whileLeading(path, '', async term => {
      grants.set(path, term)
      await body.run(term)
    }, { signal })
  },
  work: ({ signal }, path, { concurrency, lease_ms: lease, retry_delay_ms: retryDelay, ...o }) =>
    client.queue(path).work(claim => new Body(Number(claim.data)).run(claim),
      { concurrency, lease, retryDelay, timeout: o.timeout_ms, maxAttempts: o.max_attempts, signal }),
  partitions: ({ signal }, path, { count }) => client.runPartitions(path, count, partition => {
    grants.set(`partition-${partition.number}`, partition)
    return new Body(partition.number).run(partition)
  }, { signal }),
  inside: (limits, id, name, ...args) => bodies.get(id).scope.runInAsyncScope(() => commands[name](limits, ...args)),
  tell: (_, id, what) => bodies.get(id).tells.put(what),
  status: () => snakeCase(client.status()),
  register (_, path, { id, data }) {
    const registration = client.registry(path).register(id, { data })
    streams.set(path, { registration, stop: () => registration.close() })
  },
  register_update: (limits, path, data, state) =>
    streams.get(path).registration.update({ data: given(data), state: given(state) }, limits),
  give_back_unused: (_, key) => grants.get(key).giveBack({ unused: true }),
  cancel: (_, number) => running.get(number)?.abort(new TidelockError('cancelled', 'the suite cancelled the command')),
  within: (limits, timeout, name, ...args) => commands[name]({ ...limits, timeout }, ...args),
  tasks: () => process.getActiveResourcesInfo().length,

  create: (limits, path, data, options) => client.create(path, data, { ...options, ...limits }),
  get: (limits, path) => client.get(path, limits).then(node => [node.data, node.version]),
  set: (limits, path, data, version, guard) =>
    view(guard).set(path, data, { ...limits, version: given(version), ...guarded(guard) }),
  put: (limits, path, data, ttl, guard) => view(guard).put(path, data, { ...limits, ttl_ms: ttl, ...guarded(guard) }),
  delete: (limits, path) => client.delete(path, limits),
  children: (limits, path) => client.children(path, limits),
  mirror (_, path, maxStaleness, maxBytes, linearizable) {
    mirror = client.mirror(path, { maxStaleness: given(maxStaleness), maxBytes: given(maxBytes), linearizable })
  },
  mirror_close: () => mirror.close(),
  mirror_get: (limits, path) => mirror.get(path, limits).then(node => [node.data, node.mzxid]),
  mirror_exists: (limits, path) => mirror.exists(path, limits),
  mirror_children: (limits, path) => mirror.children(path, limits),
  async mirror_sizes (_, path) {
    const sizes = new Set()
    for (let size; (size = (await mirror.children(path)).length) > 0; await new Promise(setImmediate)) sizes.add(size)
    return [Math.min(...sizes), Math.max(...sizes)]
  },
  mirror_stats: () => ['localReads', 'serverReads', 'bytes', 'problem'].map(name => mirror.stats[name]),
  call: (limits, name, args, guard) => view(guard).call(name, args, { ...limits, ...guarded(guard) }),
  unencodable: () => client.call('echo.back', { callback () {} }),

  lock: async (limits, path, wait) => keep(path, await client.lock(path, { ...limits, wait: given(wait) })),
  lead: async (limits, path, value, wait) => keep(path, await client.lead(path, value, { ...limits, wait: given(wait) })),
  acquire: async (limits, kind, path, o) =>
    keep(o.as ?? path, await acquirerOf(kind)(path, o, { ...limits, wait: given(o.wait_ms), try: given(o.try) })),
  release: (_, key) => grants.get(key).release(),
  done: (_, key) => grants.get(key).done(),
  field: (_, key, name) => grants.get(key).result[name],
  item: (_, key) => [grants.get(key).id, grants.get(key).attempts],
  extend: (_, key) => grants.get(key).extend(),
  retry: (_, key, delay, error) => grants.get(key).retry({ delay, error }),
  give_up: (_, key, error) => grants.get(key).giveUp(error),
  heartbeat: (_, key) => grants.get(key).heartbeat(),
  held: (_, key) => grants.get(key).held,
  async lost (_, key, wait) {
    const grant = grants.get(key)
    if (!grant.signal.aborted) await once(grant.signal, 'abort', { signal: AbortSignal.timeout(wait) }).catch(() => {})
    return grant.signal.aborted ? grant.loss?.code : null
  },

  async stopping (_, key) {
    const { stopping } = grants.get(key)
    if (!stopping.aborted) await once(stopping, 'abort')
  },

  async queue_add (limits, path, data, priority) {
    await client.queue(path).add(data, { ...limits, priority: given(priority) })
  },
  queue_add_once: (limits, path, id, data, o) =>
    client.queue(path).addOnce(id, data, { ...limits, delay: o.delay_ms, maxAttempts: o.max_attempts, again: o.again }),
  queue_dead: async (limits, path) =>
    (await client.queue(path).deadLetters(limits)).map(d => [d.id, d.data, d.attempts, d.error]),
  queue_requeue: (limits, path, id) => client.queue(path).requeue(id, limits),
  queue_remove: (limits, path, id) => client.queue(path).remove(id, limits),
  queue_size: (limits, path) => client.queue(path).size(limits),
  queue_take: (limits, path, wait) => client.queue(path).take({ ...limits, wait: given(wait) }),
  config_put: (limits, path, data, version) => client.config(path).put(data, { ...limits, version: given(version) }),
  async config_get (limits, path) {
    const found = await client.config(path).get(limits)
    if (!found) throw new NoNodeError('no_node', `${path} has no value`)
    return [found.data, found.version]
  },
  counter_add: (limits, path, by) => client.counter(path).add(by, limits),
  put_recipes: async (limits, directory) => (await client.putRecipes(directory, limits)).length,
  counter_get: (limits, path) => client.counter(path).get(limits),
  members: async (limits, path) => (await client.registry(path).members(limits)).map(m => [m.id, m.data, m.state]),

  watch (_, path, recursive) {
    const watch = client.watch(path, { recursive })
    streams.set(path, { next: ms => watch.next(ms).then(e => e && [e.kind, e.path, e.data]), stop: watch.close })
  },
  follow (_, path) {
    const stream = openStream(path)
    stream.run(async signal => {
      for await (const v of client.config(path).follow({ signal })) {
        stream.put(v.deleted ? ['deleted', path] : ['version', path, v.data, v.version, v.skipped, v.anew])
      }
    })
  },
  follow_members (_, path) {
    const stream = openStream(path)
    stream.run(async signal => {
      for await (const members of client.registry(path).follow({ signal })) {
        stream.put(['members', members.map(m => [m.id, m.data, m.state])])
      }
    })
  },
  while_leading (_, path, value, call) {
    const stream = openStream(path)
    stream.run(signal => client.whileLeading(path, value, async term => {
      grants.set(path, term)
      stream.put(['elected', path, term.token])
      if (!term.signal.aborted) await once(term.signal, 'abort')
      stream.put(['deposed', path, term.loss?.code])
    }, { signal, ...(call && { call, args: { zone: 'far' } }) }))
  },
  next: (_, key, wait) => streams.get(key).next(wait),
  stop: (_, key) => streams.get(key).stop()
}

async function execute (number, name, args) {
  const controller = new AbortController()
  running.set(number, controller)
  try {
    if (!Object.hasOwn(commands, name)) return [number, ['unknown_order', name], null]
    return [number, null, await commands[name]({ signal: controller.signal }, ...args)]
  } catch (error) {
    if (!(error instanceof TidelockError)) throw error
    return [number, [error.code, error.message, ...(error.reason ? [error.reason] : [])], null]
  } finally {
    running.delete(number)
  }
}

readline.createInterface({ input: process.stdin }).on('line', async line => {
  const [[number, name, ...args]] = unpack(Buffer.from(line, 'hex'))
  send(await execute(number, name, args))
}).on('close', () => process.exit())
