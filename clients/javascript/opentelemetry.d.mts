import * as all from './opentelemetry.js'

export * from './opentelemetry.js'
export default all
