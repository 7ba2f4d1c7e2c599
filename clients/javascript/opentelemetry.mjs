export * from './opentelemetry.js'
export { default } from './opentelemetry.js'
