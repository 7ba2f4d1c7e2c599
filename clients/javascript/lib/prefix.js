/** The path prefix. The core works with full paths; the public classes convert at their edge. */
'use strict'

const { createError } = require('./errors')

const PATH_BYTES_MAX = 1024
/** How many leading arguments of a method, or of an operation of `multi`, are paths. */
const PATH_COUNTS = new Map([
  'absent', 'check', 'children', 'copy', 'create', 'delete', 'delete_tree', 'get', 'guard', 'mirror.disable', 'mirror.enable',
  'history', 'history.erase', 'history.get', 'put', 'quota.set', 'sequence', 'set', 'stat', 'touch', 'tree', 'watch'
].map(name => [name, name === 'copy' ? 2 : 1]))
/** The field of a result whose entries have paths. */
const LISTS = new Map([['multi', 'results'], ['tree', 'nodes'], ['history', 'changes']])

function isWellFormed (path) {
  const isName = name => name !== '' && name !== '.' && name !== '..' && [...name].every(c => c >= ' ' && c !== '\x7f')
  return path === '/' || (path.startsWith('/') && path.slice(1).split('/').every(isName))
}

class Prefix {
  constructor (root) {
    const isPath = typeof root === 'string' && root !== '/' && isWellFormed(root) && Buffer.byteLength(root) < PATH_BYTES_MAX
    if (root !== '' && !isPath) {
      throw createError('config', 'the option `prefix` must be a path such as "/a/b", without "." or ".." components or a ' +
        'trailing slash')
    }
    this.root = root
  }

  /** A relative path stays invalid: appended to the prefix, it would name a sibling. */
  add (path, sequential = false) {
    if (!this.root) return path
    if (typeof path !== 'string') throw createError('bad_path', 'the path must be a string')
    if (path === '/' && !sequential) return this.root
    return path.startsWith('/') ? this.root + path : path
  }

  contains (path) { return typeof path === 'string' && `${path}/`.startsWith(`${this.root}/`) }

  /** Returns the arguments of a generic call, unless a path in them lacks the prefix. */
  checked (args) {
    if (!this.root) return args
    const fields = args instanceof Map ? { path: args.get('path'), paths: args.get('paths') } : args
    const outside = [fields?.path, fields?.paths].flat().find(path => typeof path === 'string' && !this.contains(path))
    if (outside === undefined) return args
    throw createError('bad_path', `${outside} is outside the client's prefix ${this.root}: pass client.fullPath(path)`)
  }

  /** A path outside the prefix, which a custom recipe can return, stays complete. */
  strip (path) {
    return this.root && this.contains(path) ? path.slice(this.root.length) || '/' : path
  }

  /** Returns a copy of an object with its `path` and `paths` converted. */
  stripFields (entry) {
    if (!this.root || !entry?.path) return entry
    return { ...entry, path: this.strip(entry.path), ...(entry.paths && { paths: entry.paths.map(path => this.strip(path)) }) }
  }

  /** Sends a protocol method with `send`, and converts the paths of its arguments, options and result. */
  async around (send, method, args, options) {
    if (method === 'multi' && Array.isArray(args[0])) args = [args[0].map(step => this.#operation(step)), ...args.slice(1)]
    if (method === 'call' || method === 'query') this.checked(args[1])
    if (method === 'tree' && options.after) options = { ...options, after: this.add(options.after) }
    const result = await send(this.#paths(method, args, options), options)
    const list = LISTS.get(method)
    if (list) return { ...result, [list]: result[list].map(entry => this.stripFields(entry)) }
    return method === 'create' ? this.stripFields(result) : result
  }

  #operation (step) { return Array.isArray(step) ? [step[0], ...this.#paths(step[0], step.slice(1), {})] : step }

  #paths (name, args, options) {
    if (typeof name !== 'string') throw createError('bad_params', 'the name of a method or an operation must be a string')
    const sequential = options.sequential ?? args.at(-1)?.sequential
    return args.map((arg, i) => i < (PATH_COUNTS.get(name) ?? 0) ? this.add(arg, sequential) : arg)
  }
}

module.exports = { Prefix, isWellFormed }
