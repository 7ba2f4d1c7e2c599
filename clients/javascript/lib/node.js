/** The modules of Node.js. An ES module bundle has no `require` for them, so node.mjs imports them first. */
'use strict'

const load = () => ({
  async_hooks: require('node:async_hooks'),
  crypto: require('node:crypto'),
  diagnostics_channel: require('node:diagnostics_channel'),
  events: require('node:events'),
  fs: require('node:fs'),
  net: require('node:net'),
  os: require('node:os'),
  path: require('node:path'),
  perf_hooks: require('node:perf_hooks'),
  process: require('node:process'),
  timers: require('node:timers'),
  tls: require('node:tls'),
  url: require('node:url'),
  util: require('node:util')
})

/** @type {ReturnType<typeof load>} */
const modules = require('./node-imports').modules ?? load()

module.exports = modules
