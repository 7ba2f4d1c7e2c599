import * as all from './testing.js'

export * from './testing.js'
export default all
