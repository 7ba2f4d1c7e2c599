/** Builds a TLS context from PEM blocks and verifies servers, by the same rules as the command line. */
'use strict'

const { X509Certificate, createPrivateKey } = require('./node').crypto
const { isIP } = require('./node').net
const tls = require('./node').tls
const { createError } = require('./errors')

const ROLE = 'tidelock:server:' // precedes the cluster's name in certificates of `tidelock cert new`
// Node.js writes a name with special characters as a JSON string.
const ALTERNATIVE_NAME = /([^:,]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/g
// OpenSSL's trust attribute for serverAuth: SEQUENCE { SEQUENCE { OID 1.3.6.1.5.5.7.3.1 } }
const TRUSTED_FOR_SERVERS = Buffer.from('300c300a06082b06010505070301', 'hex')

const labelOf = block => block.slice('-----BEGIN '.length, block.indexOf('-----', 5))

function parse (block, create, what) {
  try {
    return create(block.replace(/^[ \t]+/gm, ''))
  } catch {
    throw new Error(`${what} is damaged: copy the file again`)
  }
}

function findKey (blocks) {
  const keys = blocks.filter(block => labelOf(block).endsWith('PRIVATE KEY'))
  if (keys.length === 0) return null
  if (keys.length > 1) throw new Error('more than one private key found: keep only one')
  if (/BEGIN ENCRYPTED |Proc-Type: 4,ENCRYPTED/.test(keys[0])) {
    throw new Error('the private key is protected by a passphrase: remove the passphrase with `openssl pkey`')
  }
  return parse(keys[0], createPrivateKey, 'the private key')
}

/** Returns the user's certificate and its issuers. After a renewal, the longest-lived match is the user's. */
function findChain (certificates, key) {
  const chain = certificates.filter(certificate => certificate.checkPrivateKey(key))
    .sort((a, b) => Date.parse(b.validTo) - Date.parse(a.validTo)).slice(0, 1)
  if (chain.length === 0) throw new Error('the private key matches none of the certificates')
  const isNextIssuer = ca => !chain.includes(ca) && chain.at(-1).checkIssued(ca) && chain.at(-1).verify(ca.publicKey)
  for (let issuer; (issuer = certificates.find(isNextIssuer));) chain.push(issuer)
  return chain
}

/** Explicit trust lets a chain end at an issuing CA whose root is absent. Node.js 18 has no option for that. */
function asTrustAnchor (certificate) {
  const base64 = Buffer.concat([certificate.raw, TRUSTED_FOR_SERVERS]).toString('base64')
  const lines = base64.match(/.{1,64}/g).join('\n')
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}\n-----END TRUSTED CERTIFICATE-----\n`
}

/** @param {string[]} blocks */
function createTrust (blocks) {
  const certificates = blocks.filter(block => labelOf(block).endsWith('CERTIFICATE'))
    .map(block => parse(block, pem => new X509Certificate(pem), 'a certificate'))
  if (certificates.length === 0 && blocks.some(block => /^(PKCS7|CMS)$/.test(labelOf(block)))) {
    throw new Error('the file is in PKCS#7 format: convert it to PEM certificates with `openssl pkcs7 -print_certs`')
  }
  const key = findKey(blocks)
  const authorities = certificates.filter(each => !key || each.ca || each.checkIssued(each))
  if (authorities.length === 0) throw new Error('the file contains no CA certificate in PEM format: append the cluster\'s ca.pem')
  const identity = key && {
    key: key.export({ type: 'pkcs8', format: 'pem' }),
    cert: findChain(certificates, key).join('')
  }
  return tls.createSecureContext({ ca: authorities.map(asTrustAnchor), minVersion: 'TLSv1.3', ...identity })
}

const namesOf = (names, wanted) => [...(names ?? '').matchAll(ALTERNATIVE_NAME)]
  .filter(([, kind]) => kind === wanted).map(([, , name]) => name.startsWith('"') ? JSON.parse(name) : name)

function isValidFor (certificate, host) {
  if (isIP(host)) return certificate.checkIP(host) || certificate.checkHost(host, { wildcards: false })
  // OpenSSL ignores a wildcard that is followed by only one label, such as *.internal.
  const wildcard = host.toLowerCase().replace(/^[^.]+(?=\.)/, '*')
  return certificate.checkHost(host) || namesOf(certificate.subjectAltName, 'DNS').some(name => name.toLowerCase() === wildcard)
}

/** A certificate from `tidelock cert new` names its cluster. Any other certificate must name the host. */
function checkServer ({ raw, subjectaltname = '' }, host, cluster) {
  const clusters = namesOf(subjectaltname, 'URI').filter(uri => uri.startsWith(ROLE)).map(uri => uri.slice(ROLE.length))
  if (clusters.length > 0) {
    if (!cluster || clusters.includes(cluster)) return undefined
    return createError('wrong_cluster',
      `the server belongs to cluster ${clusters}, but the access file is for cluster ${cluster}`)
  }
  if (isValidFor(new X509Certificate(raw), host)) return undefined
  const message = `the server's certificate is not valid for ${host}: connect with a host name that the certificate lists`
  return Object.assign(new Error(message), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' })
}

function connectTls (target, secureContext, cluster) {
  const host = target.host.replace(/\.$/, '')
  return tls.connect({
    ...target,
    secureContext,
    servername: isIP(host) ? undefined : host,
    rejectUnauthorized: true, // overrides NODE_TLS_REJECT_UNAUTHORIZED
    checkServerIdentity: (_, certificate) => checkServer(certificate, host, cluster)
  })
}

module.exports = { connectTls, createTrust }
