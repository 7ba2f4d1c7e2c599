/** Joins the pages of a listing, which all show the same moment. */
'use strict'

const { createError, nameSubject } = require('./errors')
const { checkOptions, read } = require('./operations')
const { shareTimeout } = require('./time')

const ATTEMPTS = 10

/** Resolves to null if the snapshot has ended. */
async function readPages (readAfter) {
  const first = await readAfter(undefined, {})
  const pages = [first.value ?? first]
  while (pages.at(-1).more) {
    const result = await readAfter(pages.at(-1), { snapshot: first.snapshot }).catch(error => {
      if (error?.code !== 'bad_option') throw error
    })
    if (!result) return null
    pages.push(result.value ?? result)
  }
  return pages
}

/** @param {(last: any, options: object) => Promise<any>} readAfter reads the first page, or the one after `last` */
async function list (subject, allOptions, readAfter) {
  const remaining = shareTimeout(checkOptions(allOptions))
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const pages = await readPages((last, options) => readAfter(last, { ...remaining(), ...options }))
    if (pages) return pages
  }
  throw nameSubject(createError('busy', 'the listing\'s snapshot ended too often: retry'), subject)
}

async function listChildren (core, path, allOptions) {
  const pages = await list({ operation: 'children', path }, allOptions,
    (last, options) => read(core, 'children', [core.prefix.add(path)], { ...options, after: last?.children.at(-1) }))
  return pages.flatMap(page => page.children)
}

/** Resolves to all pages of a recipe function that takes `after`. */
function queryPages (core, name, args, allOptions) {
  return list({ operation: name, path: core.prefix.strip(args.path) }, allOptions,
    (last, options) => read(core, 'query', [name, { ...args, after: last?.after }], options))
}

module.exports = { listChildren, queryPages }
