export * from './tidelock.js'
export { default } from './tidelock.js'
