import * as all from './tidelock.js'

export * from './tidelock.js'
export default all
