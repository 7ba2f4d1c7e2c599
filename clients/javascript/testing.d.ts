import { Client, ConnectOptions } from './tidelock.js'

export interface ServerOptions {
  /** The server program. Default: the environment variable `TIDELOCKD`, or `tidelockd` from `PATH`. */
  binary?: string
  /** Further flags for the server. */
  args?: readonly string[]
  /** Milliseconds to wait for the start. Default: 30000. */
  timeout?: number
}

export interface TestServer {
  /** The server's address, for the option `servers`. Add `access: false` if the environment may enable TLS. */
  readonly servers: string
  /** The temporary data directory. */
  readonly directory: string
  /** The last 200 lines of the server's log. */
  readonly log: string
  /** Connects a client that `stop` closes. It ignores `TIDELOCK_ACCESS` and `TIDELOCK_TLS`. */
  connect (options?: ConnectOptions): Promise<Client>
  /** Ends the client's session on the server, and waits until the client has signalled the loss of its grants. */
  expireSession (client: Client): Promise<void>
  /** Freezes the server without closing its connections. */
  pause (): void
  resume (): void
  /** Kills the server, and starts it again with the same data and address. */
  restart (): Promise<void>
  /** Closes the clients, stops the server and deletes its data. */
  stop (): Promise<void>
  [Symbol.asyncDispose] (): Promise<void>
}

/** Starts an empty server on a free loopback port. */
export function startServer (options?: ServerOptions): Promise<TestServer>
