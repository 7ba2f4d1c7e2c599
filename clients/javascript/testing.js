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
const LISTENING = /msg="listening" client=(\S+)/

// Servers that a test has not stopped must not outlive the process.
const cleanups = new Set()
const cleanUpAll = () => cleanups.forEach(cleanup => cleanup())

class TestServer {
  servers = '127.0.0.1:0'
  directory = fs.mkdtempSync(path.join(tmpdir(), 'tidelock-'))
  #options
  #process = null
  #exited = null
  #log = []
  #clients = []

  static async start (options = {}) {
    const server = new TestServer(options)
    try {
      await server.#launch()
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
    const client = await Client.connect({ servers: this.servers, access: false, ...options })
    this.#clients.push(client)
    return client
  }

  async expireSession (client) {
    if (!client.hasSession) throw createError('session_expired', 'the client has no session to expire')
    const signal = AbortSignal.timeout(client.timeout + START_TIMEOUT_MS)
    await Promise.all([once(client, 'expired', { signal }), this.#administer('session.end', [client.id])])
  }

  pause () { this.#process.kill('SIGSTOP') }
  resume () { this.#process.kill('SIGCONT') }

  async restart () {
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

  async #launch () {
    const { binary = process.env.TIDELOCKD || 'tidelockd', args = [], timeout = START_TIMEOUT_MS } = this.#options
    const flags = ['--dev', '--data', this.directory, '--client', this.servers, '--admin', 'off', ...args]
    const child = this.#process = spawn(binary, flags, { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#exited = new Promise(resolve => child.on('close', resolve))
    this.servers = await waitFor(new Promise((resolve, reject) => {
      const fail = text => reject(createError('config', text))
      child.on('error', error => fail(`cannot run ${binary} (${error.message}): add it to PATH, or set TIDELOCKD`))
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
    const admin = await Client.connect({ servers: `unix:${this.directory}/admin.sock`, access: false, session: false })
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
