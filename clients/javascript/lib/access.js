/** Finds the servers and the credentials in the options, the environment and the access file. */
'use strict'

const fs = require('./node').fs
const { types: { isPromise, isUint8Array } } = require('./node').util
const { createError } = require('./errors')
const { createTrust } = require('./tls')

const FILE_BYTES_MAX = 16 << 20
const DEFAULT_PORT = 7400
const HOST_AND_PORT = /^(?:\[([^\]]+)\]|([^:[\]/]+))(?::(\d+))?$/
const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^]*?-----END \1-----/g
const SETTINGS = ['cluster', 'servers', 'key']
const QUOTED = /^(["'])((?:(?!\1).)*)\1\s*(?:#.*)?$/
const OPTION = 'the option `credentials`'
const FILE_TEXT = /\n|-----BEGIN |^\s*key\s*=/
const KEY = /^[!-~]+\.[!-~]+\.[!-~]+$/

/** Returns the options of net.connect for an address, or null if the address is invalid. */
function parseAddress (address) {
  if (/^unix:./.test(address)) return { path: address.slice('unix:'.length) }
  const match = HOST_AND_PORT.exec(address)
  const port = Number(match?.[3] ?? DEFAULT_PORT)
  return match && port >= 1 && port <= 65535 ? { host: match[1] ?? match[2], port } : null
}

function parseServers (list, source) {
  const servers = String(list ?? '').split(/[\s,;"']+/).filter(Boolean)
  if (servers.length === 0) {
    throw createError('config', 'no servers specified: pass the `servers` option, or set TIDELOCK_SERVERS')
  }
  const invalid = servers.find(address => !parseAddress(address))
  if (invalid) throw createError('config', `'${invalid}' in ${source} is not a server address: use host:port or unix:/path`)
  return servers
}

function readBytes (file) {
  const stat = fs.statSync(file)
  if (!stat.isFile()) throw new Error('the file must be a regular file, because the client rereads it for each connection')
  if (stat.size > FILE_BYTES_MAX) throw new Error('the file is larger than 16 MiB, which is too large for an access ' +
    'file or a PEM file: check the path')
  return fs.readFileSync(file)
}

/** An error of the application's function is not quoted, because it may contain a secret. */
function fetchBytes (credentials) {
  let text = credentials
  try {
    if (typeof credentials === 'function') text = credentials()
  } catch (cause) {
    throw new Error('the function threw an error', { cause })
  }
  if (typeof text === 'string' || isUint8Array(text)) return Buffer.from(text)
  if (isPromise(text)) text.catch(() => {})
  throw new Error('it must be a string, a Buffer, or a function that returns one of them and not a promise')
}

function toText (bytes) {
  if (bytes[0] === 0x30 && bytes[1] >= 0x80 && bytes[1] <= 0x84) {
    throw new Error('the file is in DER or PKCS#12 format: convert it to PEM with `openssl x509` or `openssl pkcs12`')
  }
  if (/^(fffe|feff|00..00|..00..00)/.test(bytes.toString('hex', 0, 4))) {
    throw new Error('the file is encoded as UTF-16: save it as UTF-8')
  }
  const lines = bytes.toString().replaceAll('\ufeff', '').split(/\r\n?|\n/).map(line => line.trim())
  return lines.filter(line => !/^[#;]/.test(line)).join('\n') // a certificate in a comment must not be trusted
}

/** Whether one character was added, omitted or replaced, or two were swapped. */
function isTypo (word, meant) {
  if (word && word[0] === meant[0]) return isTypo(word.slice(1), meant.slice(1))
  return [word, word.slice(1)].includes(meant.slice(1)) || word.slice(1) === meant ||
    word === meant.charAt(1) + meant.charAt(0) + meant.slice(2)
}

function parseSettings (text) {
  const settings = {}
  for (const [, before, after] of text.matchAll(/^([^=\n]*)=(.*)$/gm)) {
    const [name, value] = [before.trim().toLowerCase(), after.trim()]
    if (!SETTINGS.includes(name)) {
      const meant = SETTINGS.find(setting => isTypo(name, setting))
      if (meant) throw new Error(`unknown setting '${name}'; did you mean ${meant}?`)
      continue
    }
    const quoted = QUOTED.exec(value)
    if (/^["']/.test(value) && !quoted) {
      throw new Error(`the value of ${name} has no closing quote, or the closing quote is followed by text that is ` +
        'not a # comment')
    }
    settings[name] = quoted ? quoted[2] : value.split(/(?:^|\s)#/)[0].trim()
  }
  return settings
}

/** Returns a file's settings and PEM blocks. Errors never quote the file, because it contains secrets. */
function parse (source, read) {
  try {
    const text = toText(read())
    const rest = text.replace(PEM_BLOCK, '\n')
    if (/^\s*-----BEGIN /m.test(rest)) throw new Error('a PEM block is incomplete: copy the whole file')
    if (rest.includes('-----END ')) throw new Error('a PEM END line has no matching BEGIN line: copy or remove the whole block')
    if (text.includes('-----BEGIN PKCS7-----')) {
      throw new Error('the file is in PKCS#7 format: convert it to PEM with `openssl pkcs7 -print_certs`')
    }
    const settings = parseSettings(rest)
    if (settings.key && !KEY.test(settings.key)) {
      throw new Error('the access key is incomplete: it must have the form NAME.NUMBER.SECRET, on one line')
    }
    return { settings, blocks: text.match(PEM_BLOCK) ?? [] }
  } catch (error) {
    throw createError('config', `cannot use ${source}: ${error.message}`, undefined, error.cause && { cause: error.cause })
  }
}

const readFile = file => parse(file, () => readBytes(file))

function readCredentials (credentials) {
  const parsed = parse(OPTION, () => fetchBytes(credentials))
  if (parsed.blocks.length > 0 || Object.keys(parsed.settings).length > 0) return parsed
  throw createError('config', `${OPTION} contains no setting and no PEM block: pass the text of an access file, or pass the ` +
    'file\'s name as `access`')
}

/** `docker run --env-file` passes quotes on. */
const variable = name => process.env[name]?.trim().replace(/^(["'])(.*)\1$/, '$2')

const splitFiles = list => [list || []].flat().flatMap(files => String(files).split(',')).map(file => file.trim())

/** The newest TLS context of this process. It costs more than a handshake, so clients with the same PEM share it. */
let latest = null

class Access {
  #servers
  #fallbackServers = process.env.TIDELOCK_SERVERS
  #file
  #credentials
  #tlsFiles
  #pem = ''
  #trust = null

  constructor ({ servers, access, tls, credentials = null }) {
    if (access && credentials !== null) throw createError('config', 'pass either `access` or `credentials`, but not both')
    const useEnvironment = access !== false
    this.#servers = servers
    this.#file = access || (useEnvironment && credentials === null && variable('TIDELOCK_ACCESS'))
    this.#credentials = credentials
    this.#tlsFiles = splitFiles(tls || (useEnvironment && variable('TIDELOCK_TLS'))).filter(Boolean)
    if ([this.#file, ...this.#tlsFiles].some(file => FILE_TEXT.test(file))) { // later errors would quote the secret
      throw createError('config', '`access`, `tls` and their environment variables must be names of files: pass the text of ' +
        'a file as `credentials`')
    }
  }

  /** Reads the files again, so that keys, certificates and CAs can be rotated. Fails with `config`. */
  load () {
    const files = this.#credentials !== null ? [readCredentials(this.#credentials)] : this.#file ? [readFile(this.#file)] : []
    if (!files[0]?.blocks.length) files.push(...this.#tlsFiles.map(readFile))
    const { servers: listed, cluster, key } = files[0]?.settings ?? {}
    if (this.#file && !this.#servers && !listed && !this.#fallbackServers) {
      throw createError('config', `${this.#file} lists no servers: export the access file again, or set TIDELOCK_SERVERS`)
    }
    const source = this.#servers ? 'the option `servers`' : listed ? this.#file || OPTION : 'TIDELOCK_SERVERS'
    const servers = parseServers(this.#servers || listed || this.#fallbackServers, source)
    const blocks = files.flatMap(file => file.blocks)
    const usesTcp = servers.some(address => !address.startsWith('unix:'))
    const trust = blocks.length > 0 || (files.length > 0 && usesTcp) ? this.#trustOf(blocks) : null
    return { servers, cluster, key, trust }
  }

  #trustOf (blocks) {
    const pem = blocks.join('\n')
    if (this.#trust && pem === this.#pem) return this.#trust
    try {
      if (pem !== latest?.pem) latest = { pem, trust: createTrust(blocks) }
    } catch (error) {
      const source = this.#credentials !== null ? OPTION : this.#file || this.#tlsFiles
      throw createError('config', `cannot use ${source}: ${error.message}`)
    }
    this.#pem = pem
    this.#trust = latest.trust
    return this.#trust
  }
}

module.exports = { Access, parseAddress }
