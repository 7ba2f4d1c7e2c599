/** Stores a directory of recipes, by the algorithm in clients/WRITING.md. */
'use strict'

const { promises: { readFile, readdir } } = require('./node').fs
const { join } = require('./node').path
const { fileURLToPath } = require('./node').url
const { createError } = require('./errors')
const { read, write } = require('./operations')
const { shareTimeout, sleep } = require('./time')

const [ATTEMPTS, POLL_MS] = [3, 50]
// Another instance of the program may be storing the same files.
const RACES = ['bad_version', 'node_exists', 'no_node', 'refused']

/** Returns pairs of a name and a source. */
async function readFiles (location) {
  const files = []
  try {
    const directory = location instanceof URL ? fileURLToPath(location) : location
    for (const file of await readdir(directory)) {
      if (file.startsWith('.') || !/\.lua$/i.test(file) || /_test\.lua$/i.test(file)) continue
      files.push([file.slice(0, -'.lua'.length), await readFile(join(directory, file))])
    }
  } catch (error) {
    throw createError('bad_params', error.message)
  }
  return files
}

/** Returns the first plan in which no migration is running. */
async function awaitPlan (core, files, verify, limits) {
  for (;;) {
    const plan = await read(core, 'recipe.plan', [files], { ...limits(), verify })
    if (plan.migrating.length === 0) return plan
    await sleep(POLL_MS, true)
  }
}

async function putRecipes (core, directory, options) {
  const limits = shareTimeout(options)
  const files = await readFiles(directory)
  for (let attempt = 1; ; attempt++) {
    const { changed, ops } = await awaitPlan(core, files, false, limits)
    if (ops.length === 0) return []
    try {
      await write(core, 'multi', [ops], limits())
    } catch (error) {
      if (!RACES.includes(error?.code) || attempt === ATTEMPTS) throw error
      continue
    }
    await awaitPlan(core, files, true, limits)
    return changed
  }
}

module.exports = { putRecipes }
