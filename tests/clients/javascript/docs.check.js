/** Runs the code blocks of docs/clients/javascript.md in a new project, as a reader would. */
'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const { after, before, test } = require('node:test')
const { startServer } = require('tidelock/testing')
const { ROOT, applicationEnvironment, compile, copySources, execute, makeDirectory } = require('./support')

const page = fs.readFileSync(`${ROOT}/docs/clients/javascript.md`, 'utf8')
const blocks = [...page.matchAll(/^```(js|ts|sh)\n([^]*?)^```$/gm)].map(({ 1: language, 2: code, index }) =>
  ({ language, code, heading: page.slice(0, index).match(/(?<=^## ).*/gm).at(-1) }))

const cwd = makeDirectory()
let server, env

before(async () => {
  server = await startServer()
  env = applicationEnvironment({ TIDELOCK_SERVERS: server.servers, TIDELOCK_SRC: await copySources() })
  fs.writeFileSync(`${cwd}/package.json`, '{}')
  fs.writeFileSync(`${cwd}/report.mjs`, blocks.find(block => block.language === 'js').code)
})
after(() => server.stop())

/** Gives a fragment the connected client that the page assumes. */
const complete = code => code.includes('connect(')
  ? code
  : `import { connect } from 'tidelock'\nconst client = await connect()\n${code}\nawait client.close()\n`

for (const [number, { language, code, heading }] of blocks.entries()) {
  test(`${heading}: block ${number + 1} (${language}) runs`, async () => {
    // The later blocks must still work after the project's next `npm install`.
    const script = code.startsWith('npm install') ? `${code}npm install` : code
    if (language === 'sh') return void await execute('sh', ['-ec', script], { cwd, env })
    fs.writeFileSync(`${cwd}/${number}.m${language}`, complete(code))
    if (language === 'ts') await compile(cwd, [`${number}.mts`])
    assert.equal((await execute('node', [`${number}.mjs`], { cwd, env })).stderr, '')
  })
}
