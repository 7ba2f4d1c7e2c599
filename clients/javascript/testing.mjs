export * from './testing.js'
export { default } from './testing.js'
