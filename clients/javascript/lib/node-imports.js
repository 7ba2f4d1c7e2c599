/** Carries the imports of node.mjs to node.js. */
'use strict'

module.exports = { modules: null }
