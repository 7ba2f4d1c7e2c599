/** Starts a throwaway server for an application's tests. testing.d.ts documents the API. */
'use strict'

const { spawn } = require('node:child_process')
const { once } = require('node:events')
const fs = require('node:fs')
const { tmpdir } = require('node:os')
const path = require('node:path')
const { createInterface } = require('node:readline')
const { Client } = require('./lib/client')
const { createError } = require('./lib/errors')
const { asyncDispose } = require('./lib/symbols')
const { waitFor } = require('./lib/time')

const START_TIMEOUT_MS = 30000
const LOG_LINES_MAX = 200
const HOW_TO_INSTALL = "install the release's tidelock-server package, set TIDELOCKD to the program's path, " +
  'or set TIDELOCK_TEST_SERVER to the address of a running server'
const LISTENING = /msg="listening" client=(\S+)/

// Servers that a test has not stopped must not outlive the process.
const cleanups = new Set()
const cleanUpAll = () => cleanups.forEach(cleanup => cleanup())

function * serverCandidates () {
  const packaged = `tidelock-server-${process.platform}-${process.arch}/bin/tidelockd`
  try {
    yield require.resolve(packaged, { paths: [__dirname, process.cwd()] })
  } catch {
    // The package is optional.
  }
  for (const directory of (process.env.PATH ?? '').split(path.delimiter)) yield path.resolve(directory, 'tidelockd')
  for (let directory = process.cwd(), last; directory !== last; last = directory, directory = path.dirname(directory)) {
    yield path.join(directory, '.venv/bin/tidelockd')
    yield path.join(directory, 'node_modules/.bin/tidelockd')
  }
  yield '/usr/local/bin/tidelockd'
}

function isProgram (file) {
  try {
    fs.accessSync(file, fs.constants.X_OK)
    return fs.statSync(file).isFile()
  } catch {
    return false
  }
}

const findServer = () => process.env.TIDELOCKD || ([...serverCandidates()].find(isProgram) ?? 'tidelockd')

class TestServer {
  servers = '127.0.0.1:0'
  access = false
  directory = fs.mkdtempSync(path.join(tmpdir(), 'tidelock-'))
  #options
  #isAttached = false
  #process = null
  #exited = null
  #log = []
  #clients = []

  static async start (options = {}) {
    const server = new TestServer(options)
    const needsOwnProcess = Boolean(options.binary || options.args?.length)
    const { attach = !needsOwnProcess && process.env.TIDELOCK_TEST_SERVER } = options
    try {
      if (attach && needsOwnProcess) throw createError('config', 'an attached server takes neither args nor a binary')
      await (attach ? server.#attach(attach) : server.#launch())
    } catch (error) {
      await server.stop()
      throw error
    }
    return server
  }

  constructor (options) {
    this.#options = options
    if (cleanups.size === 0) process.on('exit', cleanUpAll)
    cleanups.add(this.#cleanUp)
  }

  get log () { return this.#log.join('\n') }

  async connect (options) {
    const client = await Client.connect({ servers: this.servers, access: this.access, ...options })
    this.#clients.push(client)
    return client
  }

  async expireSession (client) {
    if (!client.hasSession) throw createError('session_expired', 'the client has no session to expire')
    const signal = AbortSignal.timeout(client.timeout + START_TIMEOUT_MS)
    await Promise.all([once(client, 'expired', { signal }), this.#administer('session.end', [client.id])])
  }

  pause () {
    this.#requireOwnProcess()
    this.#process.kill('SIGSTOP')
  }

  resume () { this.#process?.kill('SIGCONT') }

  async restart () {
    this.#requireOwnProcess()
    await this.#kill()
    await this.#launch()
  }

  async stop () {
    this.#process?.kill('SIGCONT')
    await Promise.all(this.#clients.splice(0).map(client => client.close()))
    await this.#kill()
    this.#cleanUp()
  }

  [asyncDispose] () { return this.stop() }

  #requireOwnProcess () {
    if (!this.#isAttached) return
    throw createError('config', 'an attached server cannot be paused or restarted: run this test without TIDELOCK_TEST_SERVER')
  }

  async #attach (address) {
    this.#isAttached = true
    this.servers = address
    this.access = this.#options.access || process.env.TIDELOCK_TEST_ACCESS || false
    await this.#administer('stat', ['/'])
  }

  async #launch () {
    const { binary = findServer(), args = [], timeout = START_TIMEOUT_MS } = this.#options
    const flags = ['--dev', '--data', this.directory, '--client', this.servers, '--admin', 'off', ...args]
    const child = this.#process = spawn(binary, flags, { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#exited = new Promise(resolve => child.on('close', resolve))
    this.servers = await waitFor(new Promise((resolve, reject) => {
      const fail = text => reject(createError('config', text))
      child.on('error', error => fail(`cannot run ${binary} (${error.message}): ${HOW_TO_INSTALL}`))
      child.on('close', status => fail(`${binary} exited with status ${status}:\n${this.log}`))
      createInterface({ input: child.stderr }).on('line', line => {
        if (this.#log.push(line) > LOG_LINES_MAX) this.#log.shift()
        if (LISTENING.test(line)) resolve(LISTENING.exec(line)[1])
      })
    }), { timeout })
    await this.#administer('stat', ['/'])
  }

  /** The administrative socket also works if the test has enabled access control. */
  async #administer (method, args) {
    const servers = this.#isAttached ? this.servers : `unix:${this.directory}/admin.sock`
    const admin = await Client.connect({ servers, access: this.access, session: false })
    await admin.read(method, args).finally(() => admin.close())
  }

  async #kill () {
    this.#process?.kill('SIGKILL')
    await this.#exited
  }

  #cleanUp = () => {
    cleanups.delete(this.#cleanUp)
    if (cleanups.size === 0) process.off('exit', cleanUpAll)
    this.#process?.kill('SIGKILL')
    fs.rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 })
  }
}

exports.startServer = options => TestServer.start(options)
