/** Publishes the client's events on the diagnostics channel `tidelock`. clients/README.md lists them. */
'use strict'

const { channel } = require('./node').diagnostics_channel
const { nextTick } = require('./node').process

const events = channel('tidelock')

/** Subscribers are application code, so they never run inside the client. */
function publish (level, event, fields) {
  if (!events.hasSubscribers) return
  const message = [event, ...Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(' ')
  nextTick(() => events.publish({ level, event, message, ...fields }))
}

module.exports = { publish }
