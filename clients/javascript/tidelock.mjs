import './lib/node.mjs'

export * from './tidelock.js'
export { default } from './tidelock.js'
