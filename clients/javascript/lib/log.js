/** Publishes the client's events on the diagnostics channel `tidelock`. clients/README.md lists them. */
'use strict'

const { channel } = require('./node').diagnostics_channel
const { nextTick } = require('./node').process
const { inspect } = require('./node').util

const events = channel('tidelock')

/** Subscribers are application code, so they never run inside the client. */
function publish (level, event, fields) {
  if (!events.hasSubscribers) return
  const message = [event, ...Object.entries(fields).map(([name, value]) => `${name}=${JSON.stringify(value)}`)].join(' ')
  nextTick(() => events.publish({ level, event, message, ...fields }))
}

/** Without a subscriber, a failure of the application's code goes to standard error. Its text must not control a terminal. */
function printFailure (subject, error) {
  if (events.hasSubscribers) return
  const text = `tidelock: ${subject} failed:\n${inspect(error)}`.replace(/(?!\n)\p{Cc}/gu, encodeURIComponent)
  console.error('%s', text.replaceAll('\n', '\n    '))
}

module.exports = { printFailure, publish }
