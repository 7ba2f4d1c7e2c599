/** Helpers for the tests of the JavaScript client. */
'use strict'

const assert = require('node:assert/strict')
const { execFile } = require('node:child_process')
const { once } = require('node:events')
const fs = require('node:fs')
const { tmpdir } = require('node:os')
const path = require('node:path')
const { setTimeout: sleep } = require('node:timers/promises')
const { promisify } = require('node:util')
const { startServer } = require('tidelock/testing')

const ROOT = path.resolve(__dirname, '../../..')
const LIMIT_MS = 60000

/** Starts a server and a client for one test. */
async function setUp (t, clientOptions, serverOptions) {
  const server = await startServer(serverOptions)
  t.after(() => server.stop())
  return { server, client: await server.connect(clientOptions) }
}

function makeDirectory () {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'tidelock-js-'))
  process.on('exit', () => fs.rmSync(directory, { recursive: true, force: true }))
  return directory
}

async function until (condition) {
  for (const deadline = Date.now() + LIMIT_MS; !await condition(); await sleep(10)) {
    assert.ok(Date.now() < deadline, `timed out waiting for ${condition}`)
  }
}

const aborted = signal => signal.aborted ? Promise.resolve() : once(signal, 'abort')

/** Runs a program, and returns its output. The error of a failed program includes both of its streams. */
async function execute (command, args, options) {
  try {
    return await promisify(execFile)(command, args, { timeout: 3 * LIMIT_MS, ...options })
  } catch (error) {
    throw new Error(`${error.message}\n${error.stdout}`, { cause: error })
  }
}

/** The environment of an application outside the checkout. */
function applicationEnvironment (variables) {
  const env = { ...process.env, ...variables }
  for (const name of ['NODE_PATH', 'NODE_TEST_CONTEXT', 'TIDELOCK_ACCESS', 'TIDELOCK_TLS']) delete env[name]
  return env
}

/** Copies the package's sources into a new Git repository, so that uncommitted changes are tested too. */
async function copySources () {
  const cwd = makeDirectory()
  for (const name of ['package.json', 'README.md', 'LICENSE', 'clients/javascript', 'docs/clients']) {
    fs.cpSync(path.join(ROOT, name), path.join(cwd, name), { recursive: true })
  }
  const identity = '-c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false'
  await execute('sh', ['-ec', `git init -q; git add .; git ${identity} commit -qm sources`], { cwd })
  return cwd
}

/** Compiles TypeScript files in strict mode. */
function compile (cwd, files) {
  const modules = process.env.TIDELOCK_JS_TYPESCRIPT
  const flags = ['--strict', '--target', 'es2022', '--lib', 'es2022', '--module', 'node16', '--typeRoots', `${modules}/@types`]
  return execute(`${modules}/.bin/tsc`, [...flags, '--types', 'node', '--skipLibCheck', ...files], { cwd })
}

module.exports = { ROOT, aborted, applicationEnvironment, compile, copySources, execute, makeDirectory, setUp, until }
