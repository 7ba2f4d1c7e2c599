/** Stores a directory of recipes, by the algorithm in clients/WRITING.md. */
'use strict'

const { promises: { readFile, readdir } } = require('./node').fs
const { join } = require('./node').path
const { fileURLToPath } = require('./node').url
const { createError } = require('./errors')
const { read, write } = require('./operations')
const { shareTimeout, sleep } = require('./time')

const [RECIPES, MIGRATIONS] = ['/tidelock/recipes/', '/tidelock/migrations/']
const [ATTEMPTS, POLL_MS] = [3, 50]
// Another instance of the program may be storing the same files.
const RACES = ['bad_version', 'node_exists', 'no_node', 'refused']

const LUA_TOKEN = new RegExp([
  /(?<ignored>--\[(?<a>=*)\[[^]*?(?:\]\k<a>\]|$)|--[^\n]*|[\s(]+)/,
  /\[(?<b>=*)\[(?<long>[^]*?)(?:\]\k<b>\]|$)/,
  /"(?<double>(?:\\z\s*|\\\r\n|\\[^]|[^"\\\n])*)"?/,
  /'(?<single>(?:\\z\s*|\\\r\n|\\[^]|[^'\\\n])*)'?/,
  /\w+|[^]/
].map(pattern => pattern.source).join('|'), 'g')

/** Returns the names that follow the word `require`, except in comments and strings. */
function required (source) {
  const names = []
  let previous = ''
  for (const { 0: token, groups } of source.toString('latin1').matchAll(LUA_TOKEN)) {
    if (groups.ignored) continue
    const text = groups.long ?? groups.double ?? groups.single
    if (text && previous === 'require') names.push(text)
    previous = token
  }
  return names
}

async function readFiles (location) {
  const files = new Map()
  try {
    const directory = location instanceof URL ? fileURLToPath(location) : location
    for (const file of (await readdir(directory)).sort()) {
      if (file.startsWith('.') || !/\.lua$/i.test(file) || /_test\.lua$/i.test(file)) continue
      const name = file.slice(0, -'.lua'.length)
      if (files.has(name)) throw new Error(`two files in ${directory} are the recipe ${name}: remove one`)
      const source = await readFile(join(directory, file))
      if (!required(source).includes('tidelock')) files.set(name, source)
    }
  } catch (error) {
    throw createError('bad_params', error.message)
  }
  if (files.size === 0) throw createError('bad_params', `there is no recipe file (NAME.lua) in ${location}`)
  return files
}

/** Returns the recipes with libraries before their dependents. */
function order (files) {
  const [visited, recipes] = [new Set(), []]
  const visit = name => {
    if (!files.has(name) || visited.has(name)) return
    visited.add(name)
    required(files.get(name)).forEach(visit)
    recipes.push({ name, source: files.get(name) })
  }
  for (const name of files.keys()) visit(name)
  return recipes
}

async function find (core, path, limits) {
  try {
    return await read(core, 'get', [path], limits())
  } catch (error) {
    if (error?.code === 'no_node') return null
    throw error
  }
}

/** Waits for migrations, and then returns the recipes whose stored source differs. */
async function compare (core, recipes, limits) {
  for (const { name } of recipes) {
    while (await find(core, MIGRATIONS + name, limits)) await sleep(POLL_MS, true)
  }
  const changed = []
  for (const recipe of recipes) {
    const node = await find(core, RECIPES + recipe.name, limits)
    if (!node?.data?.equals(recipe.source)) changed.push({ ...recipe, node })
  }
  return changed
}

async function store (core, recipes, limits) {
  const changed = await compare(core, recipes, limits)
  if (changed.length === 0) return []
  const { shipped } = await read(core, 'status', [], limits())
  const builtIn = changed.find(({ name, node }) => !node && shipped.includes(name))
  if (builtIn) {
    throw createError('refused', `${builtIn.name} is a built-in recipe: rename your file. To override the built-in ` +
      'recipe instead, deploy your file once with `tidelock recipe put --shipped` (shipped means built-in)')
  }
  const writes = changed.map(({ name, source, node }) =>
    node ? ['set', RECIPES + name, source, node.stat.version] : ['create', RECIPES + name, source, { parents: true }])
  await write(core, 'multi', [writes], limits())
  return changed.map(({ name }) => name)
}

async function putRecipes (core, directory, options) {
  const limits = shareTimeout(options)
  const recipes = order(await readFiles(directory))
  let stored
  for (let attempt = 1; !stored; attempt++) {
    try {
      stored = await store(core, recipes, limits)
    } catch (error) {
      if (error?.reason === 'replaced') { // these files are those of an older release
        core.log('warning', 'recipes_kept', { cause: error.message })
        return []
      }
      if (!RACES.includes(error?.code) || attempt === ATTEMPTS) throw error
    }
  }
  for (const { name } of await compare(core, recipes, limits)) {
    const failure = await find(core, `${MIGRATIONS}${name}.failed`, limits)
    if (failure) throw createError('refused', `the data migration of recipe ${name} failed and was undone: ${failure.data}`)
  }
  return stored
}

module.exports = { putRecipes }
