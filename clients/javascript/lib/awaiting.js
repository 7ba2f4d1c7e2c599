/**
 * Finds the blocks that cannot continue before the running async function returns, for the detection of deadlocks.
 *
 * V8's async stack trace follows the chain of `await`s up to a block. It also passes through `Promise.race` and
 * hand-made promises, without showing them. So a block counts its pending promises, except those that `then` derives.
 * If each of them is an async function on the chain, nothing else can wake the block.
 */
'use strict'

const { promiseHooks } = require('./node').v8

const FRAMES_MAX = 100
const creator = Symbol('block')

/** Also runs before a promise adopts another one, as after `return promise`. It then depends on that one alone. */
function onResolved (promise) {
  if (!promise[creator]) return
  promise[creator].pending--
  promise[creator] = undefined
}

/**
 * Starts counting, and returns a function that stops it. Without these hooks, no block is ever found.
 * @param {() => { pending: number } | undefined} innermost returns the block of the running code
 */
function countPromises (innermost) {
  const init = (promise, parent) => {
    const block = parent ? undefined : innermost()
    if (!block) return
    promise[creator] = block
    block.pending++
  }
  try {
    return /** @type {() => void} */ (promiseHooks.createHook({ init, before: onResolved, settled: onResolved }))
  } catch {
    return () => {}
  }
}

function asyncFrames () {
  const { prepareStackTrace, stackTraceLimit } = Error
  try {
    Error.prepareStackTrace = (_error, frames) => frames
    Error.stackTraceLimit = FRAMES_MAX
    return /** @type {any} */ (new Error().stack).filter(frame => frame.isAsync())
  } catch {
    return [] // the runtime is not V8, or Error is frozen
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  }
}

/**
 * Call this from an async function that has resumed after its callers began to wait.
 * @template {{ pending: number, frameName: string }} Block
 * @param {Block[]} blocks those around the caller, the innermost last
 */
function awaitingBlocks (blocks) {
  const found = []
  let functions = 1 // the caller
  for (const frame of asyncFrames()) {
    const block = blocks.at(-1 - found.length)
    if (!block || frame.getPromiseIndex() !== null) break
    if (frame.getFunctionName() === block.frameName) {
      if (block.pending !== functions) break
      found.push(block)
      functions = 0
    }
    functions++
  }
  return found
}

module.exports = { awaitingBlocks, countPromises }
