import { Client, ConnectOptions } from './tidelock.js'

export interface ServerOptions {
  /** The server program. Default: `TIDELOCKD`, the installed `tidelock-server` package, or `tidelockd` from `PATH`. */
  binary?: string
  /** Further flags for the server. */
  args?: readonly string[]
  /**
   * The address of a running server to use instead. Its data is kept, and it cannot be paused or restarted.
   * Default without `binary` and `args`: `TIDELOCK_TEST_SERVER`.
   */
  attach?: string | false
  /** An administrator's access file, if the attached server is secured. Default: `TIDELOCK_TEST_ACCESS`. */
  access?: string
  /** Milliseconds to wait for the start. Default: 30000. */
  timeout?: number
}

export interface TestServer {
  /** The server's address, for the option `servers`. */
  readonly servers: string
  /** The value for the option `access`. */
  readonly access: string | false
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
  /** Closes the clients, stops the server and deletes its data. An attached server keeps running. */
  stop (): Promise<void>
  [Symbol.asyncDispose] (): Promise<void>
}

/** Starts an empty server on a free loopback port, or attaches to a running server. */
export function startServer (options?: ServerOptions): Promise<TestServer>
