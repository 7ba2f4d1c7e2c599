'use strict'

const assert = require('node:assert/strict')
const { execFileSync } = require('node:child_process')
const fs = require('node:fs')
const { test } = require('node:test')
const { ConfigError, connect } = require('tidelock')
const { startServer } = require('tidelock/testing')
const { makeDirectory } = require('./support')

const directory = makeDirectory()
const at = name => `${directory}/${name}`
const pem = (...names) => names.map(name => fs.readFileSync(at(name), 'utf8')).join('')
const openssl = line => execFileSync('openssl', line.split(' '), { cwd: directory, stdio: 'pipe' })

function issue (name, issuer, names) {
  const by = issuer ? ` -CA ${issuer}.crt -CAkey ${issuer}.key` : ''
  const leaf = names ? ` -addext basicConstraints=CA:FALSE -addext subjectAltName=${names}` : ''
  const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`
  openssl(`req -x509 ${key} -out ${name}.crt -subj /CN=${name}${by}${leaf}`)
}

function connectWith (content, options) {
  fs.writeFileSync(at('access'), content)
  return connect({ servers: '127.0.0.1:1', access: at('access'), ...options })
}

issue('root')
issue('other')
issue('issuing', 'root')
issue('users', 'issuing')
issue('server', 'issuing', 'DNS:localhost')
issue('web', 'users', 'URI:spiffe://prod/web')

test('an unusable file fails with its cause, and without its secrets', async () => {
  const cases = [
    [Buffer.from('\ufeff' + pem('root.crt'), 'utf16le'), /UTF-16/],
    [Buffer.from(pem('root.crt'), 'utf16le').swap16(), /UTF-16/],
    [openssl('x509 -in root.crt -outform der'), /DER/],
    [openssl('pkcs12 -export -in web.crt -inkey web.key -passout pass:'), /PKCS#12/],
    [openssl('crl2pkcs7 -nocrl -certfile root.crt'), /PKCS#7/],
    [openssl('pkey -in web.key -aes128 -passout pass:hunter2') + pem('web.crt', 'root.crt'), /passphrase/],
    [pem('root.crt').slice(0, 200), /incomplete/],
    [pem('web.key', 'root.crt'), /matches none/],
    [pem('web.key', 'server.key', 'web.crt', 'root.crt'), /more than one/],
    [pem('web.key', 'web.crt'), /no CA/],
    ['key = web.1.hunter2\n', /no CA/],
    ['key = hunter2\n' + pem('root.crt'), /key is incomplete/]
  ]
  for (const [content, cause] of cases) {
    const error = await connectWith(content).catch(error => error)
    assert.ok(error instanceof ConfigError, `${cause}: ${error}`)
    assert.match(error.message, cause)
    assert.doesNotMatch(error.message, /hunter2/)
  }
  execFileSync('mkfifo', [at('fifo')])
  await assert.rejects(connect({ servers: '127.0.0.1:1', access: at('fifo') }), /regular file/)
  await assert.rejects(connect({ servers: '127.0.0.1:1', access: at('missing') }), ConfigError)
})

test('a secured server is verified, and accepts a user certificate', async t => {
  const files = ['server.key', 'server.crt', 'issuing.crt'].map(at).join(',')
  const server = await startServer({ args: ['--tls', files, '--tls-peers', 'localhost', '--access', 'closed'] })
  t.after(() => server.stop())
  const add = ['user', 'add', 'web', '--admin', '--cert', 'spiffe://prod/web']
  execFileSync('tidelock', [...add, '--servers', `unix:${server.directory}/admin.sock`], { cwd: directory, stdio: 'pipe' })
  const servers = server.servers.replace('127.0.0.1', 'LocalHost')
  const user = pem('users.crt', 'web.key', 'web.crt')

  const untidy = `\ufeff${user}# Zürich\n\ufeff${pem('issuing.crt')}servers = ${servers}\n`.replaceAll('\n', '\r\n')
  const client = await connectWith(untidy, { servers: undefined })
  const lock = await client.lock('/lock')
  fs.writeFileSync(at('access'), '')
  await server.restart()
  await client.create('/after-restart', '', { guard: lock })
  await client.close()

  const anonymous = await connectWith(pem('issuing.crt'), { servers, session: false })
  const denial = await anonymous.config('/app').follow().next().catch(error => error)
  await anonymous.close()
  assert.match(denial.message, /^not_permitted: .* \/app requires the permission 'read'/)

  await assert.rejects(connectWith(user + pem('issuing.crt'), { servers: server.servers }), /not valid for 127\.0\.0\.1/)
  process.env.NODE_TLS_REJECT_UNAUTHORIZED = '0'
  await assert.rejects(connectWith(pem('other.crt'), { servers }), { code: 'unreachable' })
})

test('credentials come from memory, and no error quotes them', async t => {
  const files = ['server.key', 'server.crt', 'issuing.crt'].map(at).join(',')
  const server = await startServer({ args: ['--tls', files, '--tls-peers', 'localhost', '--access', 'closed'] })
  t.after(() => server.stop())
  const add = ['user', 'add', 'web', '--admin', '--cert', 'spiffe://prod/web']
  execFileSync('tidelock', [...add, '--servers', `unix:${server.directory}/admin.sock`], { cwd: directory, stdio: 'pipe' })
  const servers = server.servers.replace('127.0.0.1', 'localhost')
  const text = `${pem('users.crt', 'web.key', 'web.crt', 'issuing.crt')}servers = ${servers}\n`
  await (await connect({ credentials: Buffer.from(text) })).close()

  let calls = 0
  const client = await connect({ credentials: () => ++calls && text, session: 60000 })
  const [lock, before] = [await client.lock('/lock'), calls]
  await server.restart()
  await client.create('/after-restart', '', { guard: lock })
  await client.close()
  assert.ok(calls > before)

  const key = 'key = web.1.hunter2\n'
  for (const [options, cause] of [
    [{ credentials: key }, /no CA/], [{ credentials: '' }, /no setting/], [{ credentials: '/run/hunter2' }, /no setting/],
    [{ credentials: () => assert.fail('hunter2') }, /threw/], [{ credentials: async () => text }, /not a promise/],
    [{ credentials: key, access: 'file' }, /not both/], [{ access: key + text }, /names of files/]
  ]) {
    const error = await connect({ servers, ...options }).catch(error => error)
    assert.ok(error instanceof ConfigError, `${cause}: ${error}`)
    assert.match(error.message, cause)
    assert.doesNotMatch(error.message, /hunter2/)
  }
})
