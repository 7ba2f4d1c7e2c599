/**
 * One machine at a time does the work: node lock.js
 *
 * Start it twice: the second one waits. Kill the first, and the second goes on when the session of the
 * first has expired.
 */
'use strict'

const { Client } = require('./tidelock')

async function main () {
  const client = await Client.connect() // the servers: $TIDELOCK_SERVERS, or $TIDELOCK_ACCESS
  console.log('waiting for the lock')
  await client.withLock('/locks/report', async lock => {
    console.log('I hold it, by token', lock.token)
    await new Promise(resolve => setTimeout(resolve, 5000)) // the work
    // Refused if somebody else has got the lock meanwhile:
    await client.create('/reports/', 'done', { guard: lock, parents: true, sequential: true })
  })
  console.log('done:', (await client.children('/reports')).length, 'reports')
  await client.close()
}

main()
