/// <reference types="node" />
/// <reference lib="esnext.disposable" />

import { EventEmitter } from 'node:events'
import { ServerResponse } from 'node:http'

/** Bytes to store. A string is stored as UTF-8. */
export type Data = string | Uint8Array | ArrayBuffer | DataView
/** A 64-bit integer. Results are BigInts only beyond `Number.MAX_SAFE_INTEGER`. */
export type Integer = number | bigint

export interface ConnectOptions {
  /** `host:port` or `unix:/path`. One server is enough. Default: the access file's, then `TIDELOCK_SERVERS`. */
  servers?: string | readonly string[] | undefined
  /** An access file or a CA certificate. Default: `TIDELOCK_ACCESS`. `false` also ignores `TIDELOCK_TLS`. */
  access?: string | false | undefined
  /** PEM files, used if the access file contains no certificate. Default: `TIDELOCK_TLS`. */
  tls?: string | readonly string[] | undefined
  /** Instead of `access`: the text of an access file, PEM certificates and a key. A function is called for each connection. */
  credentials?: string | Uint8Array | (() => string | Uint8Array) | undefined
  /** A path such as `/apps/a`, which the client treats as the root. */
  prefix?: string | undefined
  /** Receives the finished requests, waits and holds, and the losses, in the async context of their caller. */
  telemetry?: ((event: TelemetryEvent) => unknown) | undefined
  /** The expected name of the cluster. */
  cluster?: string | undefined
  /** The session timeout in milliseconds, or `false` for a client that only reads and watches. Default: 10000. */
  session?: number | false | undefined
  /** The milliseconds for which the grants stay held after `keep` or a renewal, up to 30 days. */
  lease?: number | undefined
  /** With `false`, all writes fail after an expiry until `openSession`. Default: true. */
  reopenSession?: boolean | undefined
  /** Stays on the current server although another listed server is much nearer. Default: false. */
  ignoreDistance?: boolean | undefined
  /** The name that operators see. Default: `program@host:pid`. */
  name?: string | undefined
  /** Resolves at once and connects in the background, so that a service can start during an outage. Default: false. */
  lazy?: boolean | undefined
  /** Milliseconds to wait for the first server. Default: 10000. */
  timeout?: number | undefined
  /** Cancels the connection attempt. It has no effect on a connected client. */
  signal?: AbortSignal | undefined
}

export interface StopOptions {
  /** Ends the loop without an error. */
  signal?: AbortSignal | undefined
}

export interface LeaderLoopOptions extends StopOptions {
  /** The function of your own election. Default: `election.campaign`. */
  call?: string | undefined
  /** Its arguments besides `path` and `value`. */
  args?: Record<string, unknown> | undefined
}

export interface Limits {
  /** Milliseconds after which the call fails with `timeout`, whether or not a server responds. */
  timeout?: number | undefined
  /** Cancels the call, which then fails with the signal's reason. */
  signal?: AbortSignal | undefined
}

export interface ReadOptions extends Limits {
  /** Default: `strong`, which is linearizable. */
  consistency?: 'strong' | 'session' | 'bounded' | 'any' | undefined
  at_least?: number | undefined
  max_lag_ms?: number | undefined
}

/** A grant, or the path and token of another process's grant. */
export interface Guard {
  readonly path: string
  readonly token: number
}

/** A renewed lease, which can be a `guard`. `token` is the highest token of its grants. */
export type Lease = readonly Guard[] & { readonly token: number }

/**
 * As a `guard`, this exempts a write from the client's fence and from the enclosing blocks. An acquisition passes it if
 * its block does not await it. Otherwise a wait for that block's lock counts as a deadlock.
 */
export const UNGUARDED: unique symbol

export interface WriteOptions extends Limits {
  /**
   * The write fails with `guard_failed` unless these grants, and those of the enclosing blocks, are still held.
   * `null` and `undefined` are errors.
   */
  guard?: Guard | readonly Guard[] | typeof UNGUARDED
}

export interface TransactionOptions extends WriteOptions {
  /**
   * Of `multi`: a grant of this client, except a claim. It guards the transaction, and is released in the same round
   * trip even if the transaction fails. After a timeout, the release continues in the background.
   */
  release?: Grant
}

export interface VersionOptions extends WriteOptions {
  /** The write fails unless this is the current version. */
  version?: number | undefined
}

export interface CreateOptions extends WriteOptions {
  /** Creates missing parents. */
  parents?: boolean | undefined
  /** The node is deleted when the session ends. */
  ephemeral?: boolean | undefined
  /** Appends an increasing number to the path. */
  sequential?: boolean | undefined
  /** The node is deleted together with its last child. */
  container?: boolean | undefined
  /** The node is deleted when it has no children and was unchanged for this long. */
  ttl_ms?: number | undefined
  /** An empty node replaces an ephemeral node for this long after its session has expired. */
  linger_ms?: number | undefined
}

export interface WaitOptions extends WriteOptions {
  /** Milliseconds to wait in the server's queue. With 0, the call succeeds only if it need not wait. */
  wait?: number | undefined
}

export interface AcquireOptions extends WaitOptions {
  /** Resolves to `null` instead of waiting. */
  try?: boolean
}

export interface GrantOptions extends AcquireOptions {
  /** The function that releases the grant. It is needed only if the acquiring function does not declare a grant. */
  release?: string | undefined
}

export interface ReadWriteOptions extends AcquireOptions {
  /** Lets this client acquire what it already holds. Otherwise, a second acquisition waits for the first. */
  reentrant?: boolean | undefined
  /** A text of at most 100 bytes that `tidelock locks` shows, such as a request's ID. */
  label?: string | undefined
}

export interface LockOptions extends ReadWriteOptions {
  /** Milliseconds for which the lock stays unavailable after it is lost, up to 60000. Default: 5000. */
  delay?: number | undefined
  /** Milliseconds after which the lock is lost. Its signal is aborted before another client can get it. */
  maxHold?: number | undefined
  /** Milliseconds from its grant for which the lock stays taken, even if it is released. */
  minHold?: number | undefined
}

export interface RequestLockOptions extends Pick<LockOptions, 'wait' | 'delay' | 'maxHold'> {
  /** Milliseconds that a handler has to end its response after the web client has disconnected. Default: 30000. */
  grace?: number | undefined
}

export interface ItemOptions extends WriteOptions {
  /** Lower priorities come first (0 to 999, default 500). */
  priority?: number | undefined
  /** The call fails if the queue already has so many items. */
  max?: number | undefined
  /** Milliseconds before the first delivery. */
  delay?: number | undefined
  /** The item becomes a dead letter when so many deliveries have failed. */
  maxAttempts?: number | undefined
}

export interface ClaimOptions extends AcquireOptions {
  /** Milliseconds after which the claim is lost, unless it is extended. */
  lease?: number | undefined
  /** The item becomes a dead letter when so many deliveries have failed, unless its own limit is lower. */
  maxAttempts?: number | undefined
}

export interface WorkOptions extends StopOptions, Pick<ClaimOptions, 'maxAttempts'> {
  /** Milliseconds after which a handler has failed, and loses its item and its slot. Default: 5 minutes. */
  timeout?: number | undefined
  /** The number of items that are handled at once. Default: 1. */
  concurrency?: number | undefined
  /** The lease of each claim in milliseconds, which is extended while its handler runs. Default: none. */
  lease?: number | undefined
  /** Milliseconds before a failed item is delivered again. They double with each attempt, up to 5 minutes. Default: 1000. */
  retryDelay?: number | undefined
}

export interface SemaphoreOptions extends AcquireOptions {
  /** The total number of permits. The first caller must set it. */
  limit?: number | undefined
  /** The number of permits to acquire. Default: 1. */
  weight?: number | undefined
}

/** Options of a call that waits, and so never resolves to `null`. */
export type Waiting<Options> = Options & { try?: false }

export interface Stat {
  czxid: number
  mzxid: number
  pzxid: number
  ctime: number
  mtime: number
  version: number
  cversion: number
  aversion: number
  ephemeralOwner: number
  dataLength: number
  numChildren: number
  ttl: number
  container: boolean
}

export interface NodeData {
  data: Buffer | null
  version: number
  /** Identifies this creation of the node. With the path, it can guard a write. */
  token: number
  stat: Stat
}

export interface ClientEvents {
  /** The session has ended, and its grants and ephemeral nodes are lost. */
  expired: [error: SessionExpiredError]
  /** A session was opened after `connect` had returned. */
  opened: [id: number]
  /** The connection has failed. The session remains valid until its deadline. */
  disconnected: [error: Error]
  connected: []
}

export interface Status {
  state: 'connecting' | 'connected' | 'expired' | 'closed'
  /** Empty unless a server is connected. */
  server: string
  /** The ID of the session, or 0. */
  session: number
  sessionRemainingMs: number
  grants: number
  /** The last connection failure. It is empty while a server is connected. */
  lastError: string
  loops: Array<{
    kind: 'leader' | 'worker' | 'partitions' | 'registration' | 'follower' | 'mirror'
    path: string
    state: 'waiting' | 'active' | 'retrying'
    /** The last failure, or empty. */
    error: string
  }>
}

/** A message on the diagnostics channel `tidelock`. The further fields depend on the event. */
export interface LogEvent {
  level: 'debug' | 'info' | 'warning'
  event: string
  /** The event and its fields as one line. */
  message: string
  server: string
  [field: string]: string | number
}

export type GrantKind = 'lock' | 'read_lock' | 'write_lock' | 'semaphore' | 'election' | 'claim' | 'member' | 'custom'

/**
 * An event of the hook `telemetry`. `started` is like `Date.now()`, and `duration` is in milliseconds. `method` is the
 * protocol method or recipe function. `outcome` is `acquired`, `taken` or an error's code. `server` is the address of
 * the last connection or attempt.
 */
export type TelemetryEvent =
  | { type: 'request', method: string, path: string, started: number, duration: number, error: string | null, server: string }
  | { type: 'wait', kind: GrantKind, path: string, started: number, duration: number, outcome: string }
  | { type: 'hold', kind: GrantKind, path: string, started: number, duration: number }
  | { type: 'loss', kind: GrantKind, path: string, cause: 'session_expired' | 'no_node' | 'closed' }

/** Connects to a cluster, and opens a session unless `session` is `false`. A string is a list of servers. */
export function connect (options?: ConnectOptions | string): Promise<Client>

/** A connection to a cluster that moves between servers. One client can serve a whole process. */
export class Client extends EventEmitter {
  private constructor ()
  /** The same as {@link connect}. */
  static connect (options?: ConnectOptions | string): Promise<Client>

  /** The ID of the newest session. */
  readonly id: number | undefined
  /** The session timeout that the servers have granted, in milliseconds. */
  readonly timeout: number
  readonly cluster: string
  readonly hasSession: boolean
  /** The error with which a write would fail now, or `null`. */
  readonly over: TidelockError | null

  on<Event extends keyof ClientEvents> (event: Event, listener: (...args: ClientEvents[Event]) => void): this
  once<Event extends keyof ClientEvents> (event: Event, listener: (...args: ClientEvents[Event]) => void): this
  off<Event extends keyof ClientEvents> (event: Event, listener: (...args: ClientEvents[Event]) => void): this

  /** Opens a new session, unless the client has a live one. It acknowledges the loss of ephemeral nodes. */
  openSession (options?: Limits): Promise<void>
  /** The client's view of itself, for health checks. It sends no request. */
  status (): Status
  /**
   * Aborts the signals of all grants, and closes the session once all blocks have returned. After 3 seconds without that,
   * the call resolves and the rest continues in the background. It waits up to 3 more seconds for a server, and never fails.
   */
  close (options?: Limits): Promise<void>
  [Symbol.asyncDispose] (): Promise<void>

  /** Leaves all grants in a lease of the option `lease`, closes the client, and resolves to the lease's secret handle. */
  keep (options?: Limits): Promise<string>
  /** Restarts the time of a lease. Fails with `guard_failed` if it has ended or has lost a grant. */
  renewLease (handle: string, options?: Limits): Promise<Lease>
  /** Ends a lease, and resolves to whether it still had all of its grants. */
  releaseLease (handle: string, options?: Limits): Promise<boolean>

  /** Fails with `no_node` if the node does not exist. */
  get (path: string, options?: ReadOptions): Promise<NodeData>
  /** Resolves to `null` if the node does not exist. */
  stat (path: string, options?: ReadOptions): Promise<Stat | null>
  /** Resolves to the names of all children, in byte order. */
  children (path: string, options?: ReadOptions): Promise<string[]>
  /** Resolves to the final path. */
  create (path: string, data?: Data | null, options?: CreateOptions): Promise<string>
  /** Resolves to the new version. */
  set (path: string, data: Data | null, options?: VersionOptions): Promise<number>
  /**
   * Creates a node with its parents, or replaces its data, and resolves to the new version. With `ttl_ms`, an existing
   * node must have that TTL.
   */
  put (path: string, data: Data | null, options?: WriteOptions & Pick<CreateOptions, 'ttl_ms'>): Promise<number>
  /** Deletes a node that has no children. */
  delete (path: string, options?: VersionOptions): Promise<void>
  /** Starts to mirror a subtree, which need not exist, in memory. */
  mirror (path: string, options: MirrorOptions): Mirror
  /** Reports the existing nodes, and then every change. A watch needs no session. */
  watch (path: string, options?: StopOptions & { recursive?: boolean }): Watch

  /** Returns a reusable lock, without acquiring it. */
  mutex (path: string, options?: Omit<LockOptions, 'try' | 'reentrant'>): Mutex
  /** Waits for an exclusive lock. */
  lock (path: string, options?: Waiting<LockOptions>): Promise<Grant>
  lock (path: string, options: LockOptions): Promise<Grant | null>
  /** Waits for up to 64 locks, and acquires them in one transaction. The grant is lost when any of them is. */
  lockAll (paths: readonly string[], options?: Waiting<Omit<LockOptions, 'reentrant'>>): Promise<Grant>
  lockAll (paths: readonly string[], options: Omit<LockOptions, 'reentrant'>): Promise<Grant | null>
  /** Acquires a lock and passes it to {@link Grant.use}. The limits apply only to the acquisition. */
  withLock<T> (path: string, work: (lock: Grant) => T | PromiseLike<T>, options?: Waiting<LockOptions>): Promise<T>
  withLock<T> (path: string, work: (lock: Grant) => T | PromiseLike<T>, options: LockOptions): Promise<T | null>
  /**
   * Returns a middleware for Express that holds a lock, `response.locals.lock`, until the handler has ended the response.
   * `{name}` in the path is a parameter of the route. If the lock is unavailable, the request fails with status 503.
   */
  lockRequest<Request = any> (path: string | ((request: Request) => string), options?: RequestLockOptions):
    (request: Request, response: ServerResponse, next: (error?: any) => void) => Promise<void>
  /** Waits for shared access to a read-write lock. */
  readLock (path: string, options?: Waiting<ReadWriteOptions>): Promise<ReadLock>
  readLock (path: string, options: ReadWriteOptions): Promise<ReadLock | null>
  /** Waits for exclusive access to a read-write lock. */
  writeLock (path: string, options?: Waiting<ReadWriteOptions>): Promise<WriteLock>
  writeLock (path: string, options: ReadWriteOptions): Promise<WriteLock | null>
  /** Waits for permits of a counting semaphore. */
  semaphore (path: string, options?: Waiting<SemaphoreOptions>): Promise<Grant>
  semaphore (path: string, options: SemaphoreOptions): Promise<Grant | null>
  /** Waits for the grant of a recipe function that declares one. Paths in `args` need {@link fullPath}. */
  acquire<Result = any> (name: string, args?: unknown, options?: Waiting<GrantOptions>): Promise<Grant<Result>>
  acquire<Result = any> (name: string, args: unknown, options: GrantOptions): Promise<Grant<Result> | null>
  /** Like {@link withLock}, for the grant of {@link acquire}. */
  withGrant<T> (name: string, args: unknown, work: (grant: Grant) => T | PromiseLike<T>, options?: Waiting<GrantOptions>): Promise<T>
  withGrant<T> (name: string, args: unknown, work: (grant: Grant) => T | PromiseLike<T>, options: GrantOptions): Promise<T | null>

  /** Campaigns once, and waits to be elected. Observers see `value`, such as an address. */
  lead (path: string, value?: string, options?: Waiting<AcquireOptions>): Promise<Term>
  lead (path: string, value: string | undefined, options: AcquireOptions): Promise<Term | null>
  /**
   * Runs `work` during each term. After a loss, it waits for `work` to settle and campaigns again, in a new session
   * if necessary. If `work` settles during its term, the loop resigns. A result ends the loop. After an error, it
   * reports that, pauses and campaigns again. `options.signal` and `close` abort `term.signal` and end the loop.
   * A request to stop also aborts it, and the loop then campaigns again.
   */
  whileLeading<T> (
    path: string, value: string, work: (term: Term) => T | PromiseLike<T>, options?: LeaderLoopOptions
  ): Promise<T | undefined>
  /** Yields each leader's value, or `undefined` while there is none. Unlike {@link Election.follow}, it needs a session. */
  leaders (path: string, options?: StopOptions): AsyncGenerator<string | undefined, void>

  /**
   * Shares `count` partitions with other workers, and runs `task` for each partition of this one, again if it settles early.
   * The task must settle once `partition.signal` is aborted; only then does the partition move. `options.signal` and
   * `close` stop the tasks and end the loop.
   */
  runPartitions (path: string, count: number, task: (partition: Partition) => unknown, options?: StopOptions): Promise<void>
  election (path: string): Election
  config (path: string): Config
  queue (path: string): Queue
  counter (path: string): Counter
  registry (path: string): Registry

  /** Returns a path with the client's prefix, for the arguments of `call` and `query`. */
  fullPath (path: string): string
  /**
   * Runs a recipe function as one transaction. In the result, valid UTF-8 is a string and other bytes are a Buffer.
   * @param release the function that gets the result if it arrives after a cancellation or a timeout. A function that
   * declares a grant does not need it.
   */
  call<Result = any> (name: string, args?: unknown, options?: WaitOptions, release?: string): Promise<Result>
  /** Runs a recipe function read-only. It needs no session. */
  query<Result = any> (name: string, args?: unknown, options?: ReadOptions): Promise<Result>
  /** Stores a directory's changed recipes in one transaction, waits for their migrations, and resolves to their names. */
  putRecipes (directory: string | URL, options?: Limits): Promise<string[]>
  /** Sends a protocol method that changes nothing, such as `tree`. */
  read<Result = any> (method: string, args: unknown[], options?: ReadOptions & Record<string, unknown>): Promise<Result>
  /** Sends a protocol method that takes a session, such as `multi`. It is applied at most once. */
  write<Result = any> (method: string, args: unknown[], options?: TransactionOptions & Record<string, unknown>): Promise<Result>
}

/** Something that a session holds: a lock, permits, a term, a claim or a membership. */
export class Grant<Result = any> implements Guard {
  /** Tracks a result of `call` that has no time limit. Prefer {@link Client.acquire}. */
  constructor (client: Client, grant: Guard, releaseFunction?: string)
  readonly client: Client
  /**
   * A view of the client whose writes and recipe calls fail unless this grant is held. It works in any callback and at any
   * later time, and the loss of another grant does not affect it.
   */
  readonly guarded: Client
  /** The complete result of the recipe function that returned the grant. */
  readonly result: Result
  /** Of a grant with several nodes, as from `lockAll`: all of them. As a guard, the grant covers them all. */
  readonly paths?: readonly string[]
  /** The path of the grant's node. */
  readonly path: string
  /** The fencing token, which is higher than that of every earlier holder. */
  readonly token: number
  /** False after a loss, and from the moment when a release starts. */
  readonly held: boolean
  /** Is aborted when the grant is lost or released. */
  readonly signal: AbortSignal
  /** Like `signal`, but is also aborted when the holder is asked to stop. It can then still write. */
  readonly stopping: AbortSignal
  /** Whether the work should stop, like `signal.aborted`. */
  readonly aborted: boolean
  /** What to throw once `aborted` is true: a `LockLostError`, or the reason for stopping a leader loop. */
  readonly error: unknown
  /** Why the grant was lost (`no_node`, `session_expired` or `closed`), or `null` if it is held or was released. */
  readonly loss: TidelockError | null
  /** Is harmless after a release or a loss. The limits end the waiting, but never the release itself. */
  release (options?: Limits): Promise<void>
  /**
   * Runs `work`, whose writes the grant guards, and then releases the grant. Fails with {@link LockLostError} unless the
   * grant is held throughout.
   */
  use<T> (work: (grant: this) => T | PromiseLike<T>): Promise<T>
  /** Releases the grant. Fails with {@link LockLostError} if the grant was lost. */
  [Symbol.asyncDispose] (): Promise<void>
  toJSON (): Guard
}

/** A lock that any number of tasks can share. The options of a call replace those of the mutex. */
export interface Mutex {
  readonly path: string
  /** Like {@link Client.lock}, but {@link Client.close} waits for the grant's release as it does for a block. */
  acquire (options?: Waiting<AcquireOptions>): Promise<Grant>
  acquire (options: AcquireOptions): Promise<Grant | null>
  /** Like {@link Client.withLock}. */
  runExclusive<T> (work: (lock: Grant) => T | PromiseLike<T>, options?: Waiting<AcquireOptions>): Promise<T>
  runExclusive<T> (work: (lock: Grant) => T | PromiseLike<T>, options: AcquireOptions): Promise<T | null>
}

export interface ReadLock extends Grant {
  /** Exchanges this grant for exclusive access. If a cancellation comes too late, the grant is lost. */
  upgrade (options?: Waiting<AcquireOptions>): Promise<WriteLock>
  upgrade (options: AcquireOptions): Promise<WriteLock | null>
}

export interface WriteLock extends Grant {
  /** Exchanges this grant for shared access. If a cancellation comes too late, the grant is lost. */
  downgrade (options?: WriteOptions): Promise<ReadLock>
}

export interface Term extends Grant {
  /** Changes the value that observers see. */
  proclaim (value: string, options?: WriteOptions): Promise<void>
}

/** Its `signal` also tells the task to stop. Unless the grant was lost, the task's writes succeed until it settles. */
export interface Partition extends Grant {
  /** From 0. */
  readonly number: number
}

export interface Leader extends Guard {
  value: string
  session: number
  /** Milliseconds since the Unix epoch. */
  since: number
}

/** Observes an election. It needs no session. */
export interface Election {
  readonly path: string
  leader (options?: ReadOptions): Promise<Leader | null>
  /** Yields the current leader, and again after each change. Changes in quick succession may be merged. */
  follow (options?: StopOptions): AsyncGenerator<Leader | null, void>
}

export interface ConfigVersion {
  version: number
  data: Buffer
  zxid: number
  /** Milliseconds since the Unix epoch. */
  time: number
  /** Whether versions before this one were discarded before the follower could read them. */
  skipped: boolean
  /** Whether the history has restarted, because the value was deleted or a backup was restored. */
  anew: boolean
  deleted: false
}

/** What a follower yields when the configuration has been deleted. */
export interface ConfigDeletion extends Omit<ConfigVersion, 'data' | 'deleted'> {
  data: null
  deleted: true
}

/** A versioned configuration value. `get` and `follow` need no session. */
export interface Config {
  readonly path: string
  /** Resolves to the latest or the specified version, or to `null` if nothing is stored. */
  get (options?: ReadOptions & { version?: number }): Promise<ConfigVersion | null>
  /** Resolves to the new version number. A wrong `version` is refused with the reason `conflict`. */
  put (data: Data, options?: VersionOptions & { keep?: number }): Promise<number>
  /** Stores an old version's data as a new version, and resolves to its number. */
  rollback (version: number, options?: WriteOptions): Promise<number>
  /** Yields the latest version, and then every later version in order. */
  follow (options?: StopOptions): AsyncGenerator<ConfigVersion | ConfigDeletion, void>
}

/** A queue item that is delivered again unless `done` is called. Its block must call `done`, `retry` or `giveBack`. */
export interface Claim extends Grant {
  readonly item: string
  /** The ID of a tracked item, or `null`. */
  readonly id: string | null
  /** The deliveries of a tracked item, including this one. It is 0 for other items. */
  readonly attempts: number
  readonly data: Buffer
  /** Removes the item permanently. Fails with {@link LockLostError} if the claim has ended. */
  done (options?: Limits): Promise<void>
  /** Returns the item to the queue, as `release` does. Unless it is `unused`, this is a failed attempt. */
  giveBack (options?: Limits & { unused?: boolean }): Promise<void>
  /** Restarts the lease. Fails with {@link LockLostError} if the claim has ended. */
  extend (options?: Limits): Promise<void>
  /** Ends the claim as a failed attempt. Resolves to true if the item has become a dead letter, which keeps `error`. */
  retry (options?: Limits & { delay?: number, error?: string }): Promise<boolean>
  /** Makes the item a dead letter that keeps `error`. */
  giveUp (error: string, options?: Limits): Promise<void>
}

/** An item that has used up its attempts. */
export interface DeadLetter {
  id: string
  data: Buffer
  attempts: number
  /** Why the last attempt failed. */
  error: string
}

export interface Queue {
  readonly path: string
  /** With `delay` or `maxAttempts`, resolves to the item's ID, for `remove` and `requeue`. Otherwise resolves to its name. */
  add (data: Data, options?: ItemOptions): Promise<string>
  /**
   * Adds an item with an ID. Resolves to false, and adds nothing, if an item with this ID is in the queue. With `again`,
   * `data` replaces a waiting item's data, or runs after a running item.
   */
  addOnce (id: string, data: Data, options?: ItemOptions & { again?: boolean | undefined }): Promise<boolean>
  /** Resolves to all dead letters, sorted by ID. */
  deadLetters (options?: ReadOptions): Promise<DeadLetter[]>
  /** Queues a dead letter again. Resolves to false if there is none with this ID. */
  requeue (id: string, options?: WriteOptions): Promise<boolean>
  /** Deletes a queued, delayed or dead item. Resolves to false if there is none with this ID. */
  remove (id: string, options?: WriteOptions): Promise<boolean>
  /**
   * Runs `handler` for each item. The item is removed when the handler returns, and retried when it throws.
   * `options.signal` ends the loop once the running handlers have finished. `close` also aborts their signals.
   */
  work (handler: (claim: Claim) => unknown, options?: WorkOptions): Promise<void>
  /** Resolves to the number of items that await delivery. */
  size (options?: ReadOptions): Promise<number>
  /** Waits for the next item, and removes it. The item is lost if the process then crashes, so prefer `work`. */
  take (options?: Waiting<AcquireOptions>): Promise<Buffer>
  take (options: AcquireOptions): Promise<Buffer | null>
  /** Waits for the next item, and claims it for this session. */
  claim (options?: Waiting<ClaimOptions>): Promise<Claim>
  claim (options: ClaimOptions): Promise<Claim | null>
  state (options?: ReadOptions): Promise<{ size: number, claimed: number, abandoned: number, waiting: number, delayed?: number, dead?: number }>
}

/** An atomic 64-bit counter. Each method resolves to the counter's value. */
export interface Counter {
  readonly path: string
  get (options?: ReadOptions): Promise<Integer>
  /** Adds `by` (default 1). A result outside `min` and `max` is refused with the reason `out_of_bounds`. */
  add (by?: Integer, options?: WriteOptions & { min?: Integer, max?: Integer }): Promise<Integer>
  /** If the value differs from `expected`, the call is refused with the reason `conflict`. */
  set (value: Integer, options?: WriteOptions & { expected?: Integer }): Promise<Integer>
  /** Waits until the value is at least `atLeast`. */
  reach (atLeast: Integer, options?: WaitOptions): Promise<Integer>
}

export type MemberState = 'up' | 'draining' | 'down'

export interface Member {
  id: string
  state: MemberState
  data: string
  session: number
  token: number
  /** Milliseconds since the Unix epoch. */
  since: number
}

/** A registration that lasts until `release` or the end of the session. */
export interface Membership extends Grant {
  update (changes: { state?: MemberState, data?: string }, options?: WriteOptions): Promise<void>
  /** Reports that the member is healthy. Without it, a member with a `healthTimeout` (milliseconds) is marked down. */
  heartbeat (options?: Limits): Promise<void>
}

export interface MemberOptions {
  data?: string | undefined
  state?: MemberState | undefined
  takeOver?: boolean | undefined
  healthTimeout?: number | undefined
}

/** A member that joins again after every loss. It is not a grant. */
export interface Registration {
  readonly path: string
  readonly id: string
  /** Whether the member is in the registry now. */
  readonly registered: boolean
  /** The last failure, or `null` while the member is registered. */
  readonly error: TidelockError | null
  /** Resolves when the member is registered. Fails with errors that a retry is unlikely to fix. */
  wait (options?: Limits): Promise<void>
  /** Changes the member now if it is registered, and for later joins. */
  update (changes: { state?: MemberState, data?: string }, options?: Limits): Promise<void>
  /** Reports that the member is healthy. It does nothing while the member is absent. */
  heartbeat (options?: Limits): Promise<void>
  /** Leaves the registry. */
  close (options?: Limits): Promise<void>
  [Symbol.asyncDispose] (): Promise<void>
}

/** The members of a service. `members` and `follow` need no session. */
export interface Registry {
  readonly path: string
  /** If another session has the ID, the call is refused with the reason `taken`, unless `takeOver` is set. */
  join (id: string, options?: WriteOptions & MemberOptions): Promise<Membership>
  /** Joins in the background, and again after every loss, in a new session if necessary. `takeOver` applies once. */
  register (id: string, options?: MemberOptions): Registration
  /** Resolves to all members, sorted by ID. */
  members (options?: ReadOptions & { state?: MemberState }): Promise<Member[]>
  /** Yields all members, and again after each change. Changes in quick succession may be merged. */
  follow (options?: StopOptions & { state?: MemberState }): AsyncGenerator<Member[], void>
}

export interface WatchEvent {
  /** `node` is an existing node, and `ready` follows the last one. After `lagged`, all nodes are reported again. */
  kind: 'node' | 'ready' | 'created' | 'changed' | 'deleted' | 'lagged'
  path: string
  data: Buffer | null | undefined
  zxid: number
}

/** A stream of events. Leaving a `for await` loop closes it. */
export class Watch implements AsyncIterable<WatchEvent> {
  private constructor ()
  readonly path: string
  next (): Promise<WatchEvent>
  /** Resolves to `undefined` if no event arrives within the timeout. */
  next (timeout: number | Limits): Promise<WatchEvent | undefined>
  close (): void
  [Symbol.asyncIterator] (): AsyncGenerator<WatchEvent, void>
  [Symbol.dispose] (): void
}

export type MirrorOptions = {
  /** A larger subtree is read from a server. Default: 64 MiB. */
  maxBytes?: number | undefined
} & ({
  /** A read includes every write that was acknowledged at least this many milliseconds before it started. */
  maxStaleness: number
  linearizable?: false
} | {
  /**
   * A read includes every acknowledged write. Such reads come from memory only after an administrator has run
   * `tidelock mirror enable` for the subtree. While the event loop is blocked, writers wait for up to one lease.
   */
  linearizable: true
  maxStaleness?: undefined
})

/** Reads a subtree from memory, or from a server if memory could be too stale. */
export class Mirror {
  private constructor ()
  readonly path: string
  /** `problem` is the code of the error that discarded the copy, until a new copy works. */
  readonly stats: { localReads: number, serverReads: number, bytes: number, problem: string | null }
  /** `mzxid` is the transaction that last set the data. */
  get (path: string, options?: Limits): Promise<{ data: Buffer | null, mzxid: number }>
  exists (path: string, options?: Limits): Promise<boolean>
  /** Resolves to the names of all children, in byte order. */
  children (path: string, options?: Limits): Promise<string[]>
  close (): void
  [Symbol.dispose] (): void
}

/** The base class of this package's errors. */
export class TidelockError extends Error {
  constructor (code: string, message: string, details?: Record<string, any>)
  /** The error's name in the error reference, such as `no_node`. */
  readonly code: string
  readonly details: Record<string, any>
  /** After `timeout`, `session_expired` or `closed`: whether the write was sent, and so may have been applied. */
  readonly maybeDone: boolean
  /** The protocol method or recipe function that failed, and its path. */
  readonly operation?: string
  readonly path?: string
}

export class BadVersionError extends TidelockError { readonly code: 'bad_version' }
export class ClosedError extends TidelockError { readonly code: 'closed' }
export class ConfigError extends TidelockError { readonly code: 'config' | 'tls_required' | 'wrong_cluster' }
export class DeadlockError extends TidelockError { readonly code: 'deadlock' }
export class GuardFailedError extends TidelockError { readonly code: 'guard_failed' }
export class InvalidArgumentError extends TidelockError { readonly code: 'bad_params' | 'bad_option' | 'bad_path' | 'too_large' }
export class NodeExistsError extends TidelockError { readonly code: 'node_exists' }
export class NoNodeError extends TidelockError { readonly code: 'no_node' }
export class PermissionError extends TidelockError { readonly code: 'not_permitted' | 'bad_key' }
export class SessionExpiredError extends TidelockError { readonly code: 'session_expired' }
export class TimeoutError extends TidelockError { readonly code: 'timeout' }
export class UnreachableError extends TidelockError { readonly code: 'unreachable' }

/** A grant was lost while the application was using it. */
export class LockLostError extends TidelockError {
  readonly code: 'lock_lost'
  readonly cause: TidelockError
}

/** A recipe has rejected the call. */
export class RefusedError extends TidelockError {
  readonly code: 'refused'
  /** The recipe's own code, such as `conflict`. `details.value` has further fields. */
  readonly reason: string | undefined
}

/** Encodes a value as MessagePack, with the same checks as the arguments of a call. */
export function pack (value: unknown): Buffer
/** Decodes the value at an offset, and returns it with the next offset. Incomplete data causes a RangeError. */
export function unpack (data: Uint8Array, at?: number): [value: any, end: number]
