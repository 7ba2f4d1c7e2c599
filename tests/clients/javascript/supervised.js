/** The worker of ../supervised_workers.py. */
'use strict'

const { setFlagsFromString } = require('node:v8')
const { runInNewContext } = require('node:vm')
const { connect } = require('tidelock')

const [path, timeout] = process.argv.slice(2)

function liveBytes () {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc(); gc()')
  const { heapUsed, arrayBuffers } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

async function handle ({ data }) {
  const [name] = data.toString().split(' ', 1)
  if (name === 'throw') throw new Error('bad \x1b item')
  if (name === 'kill') process.kill(process.pid, 'SIGKILL')
  if (name === 'hang') await new Promise(() => {})
  console.log(name === 'memory' ? `memory ${liveBytes()}` : name)
}

connect().then(client => client.queue(path).work(handle, timeout ? { timeout: Number(timeout) } : {}))
