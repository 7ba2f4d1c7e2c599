/**
 * An Express service in which the requests for one account take turns, across all processes.
 *
 *     npm install express
 *     PORT=8080 node express-accounts.js
 */
'use strict'

const { Readable } = require('node:stream')
const { setTimeout: sleep } = require('node:timers/promises')
const express = require('express')
const { connect } = require('tidelock')

async function main () {
  const client = await connect({ lazy: true }) // the service starts during an outage too
  const app = express()

  app.use('/accounts/:name', client.lockRequest('/locks/{name}', { wait: 5000 }))

  app.post('/accounts/:name/deposit', async (request, response) => {
    const counter = response.locals.lock.guarded.counter(`/balances/${request.params.name}`)
    const balance = await counter.get() + 1
    await sleep(50) // your work
    await counter.set(balance)
    response.json(balance)
  })

  app.get('/accounts/:name/statement', (request, response) => {
    async function * lines () { // the lock covers a streamed body too
      for (let i = 0; i < 5; i++, await sleep(50)) yield `${await client.counter(`/balances/${request.params.name}`).get()}\n`
    }
    Readable.from(lines()).on('error', error => response.destroy(error)).pipe(response)
  })

  app.listen(Number(process.env.PORT ?? 8080), '127.0.0.1')
}

main()
