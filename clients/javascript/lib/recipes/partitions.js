/**
 * The partitions loop. Each assigned partition has a slot, which runs its task.
 *
 * Invariants:
 *   1. A partition's grant is released only after its task has returned.
 *   2. A slot starts its task only after the earlier slot of its partition has ended, because a task can outlast its
 *      lost grant.
 *   3. The membership ends after all slots.
 */
'use strict'

const { TidelockError, createError } = require('../errors')
const { Grant, acquire, checkWork, describeFailure } = require('../grant')
const { UNGUARDED, enclosingGrants } = require('../guards')
const { Loop, PAUSE_MS_MIN } = require('../loop')
const { OWN, call, checkOptions } = require('../operations')
const { getCore, holding, interrupt, runBlock } = require('../symbols')
const { checkSignal, onAbort } = require('../time')
const { checkWellFormed } = require('../watch')

class Partition extends Grant {
  number = 0
}

class PartitionsLoop {
  #client
  #core
  #path
  #count
  #task
  #signal
  #loop
  #stop = new AbortController()
  #errors = []
  /** @type {Map<number, { stop: AbortController, ended: Promise<void> }>} The newest slot of each partition. */
  #slots = new Map()

  constructor (client, path, count, task, options) {
    const { signal, ...unknown } = checkOptions(options)
    checkWork(task)
    checkWellFormed(path)
    if (Object.keys(unknown).length > 0) throw createError('bad_option', 'runPartitions accepts only the option signal')
    if (!Number.isSafeInteger(count) || count < 1) throw createError('bad_params', '`count` must be an integer of 1 or more')
    if (!signal?.aborted) checkSignal(signal)
    this.#client = client
    this.#core = client[getCore]()
    this.#path = client.fullPath(path)
    this.#count = count
    this.#task = task
    this.#signal = signal
  }

  async run () {
    if (this.#signal?.aborted) return
    const unsubscribe = onAbort(this.#signal, reason => this.#stop.abort(reason))
    this.#loop = new Loop(this.#core, 'partitions', this.#path)
    while (!this.#isStopped) await this.#serveMembership().catch(this.#fail)
    this.#loop.end()
    unsubscribe()
    if (this.#errors.length > 0) throw this.#errors[0]
  }

  get #isStopped () { return this.#stop.signal.aborted || this.#core.isClosed }

  #fail = error => {
    if (!this.#isStopped) this.#errors.push(error)
    this.#stop.abort(error)
  }

  /** The loss of an enclosing grant ends the loop, but its waits are not those of the enclosing blocks. */
  #acquire (name, args, signal, Class = Grant) {
    enclosingGrants(this.#core, true)
    return acquire(this.#client, name, args, { signal, guard: UNGUARDED }, { Class })
  }

  async #serveMembership () {
    const { signal } = this.#stop
    let member
    try {
      this.#loop.wait()
      await this.#core.openSession({ signal, timeout: Infinity })
      member = await this.#acquire('partitions.join', { path: this.#path, count: this.#count }, signal)
    } catch (error) {
      if (signal.aborted || !(this.#loop.survives(error) || error.code === 'no_node')) throw error
      return this.#loop.backOff('partitions.join', error, signal)
    }
    this.#core.fence.grants.delete(member[holding]) // no code of the application runs under it
    try {
      await this.#follow(member)
    } finally {
      this.#assign(member, [])
      await Promise.all([...this.#slots.values()].map(slot => slot.ended))
      this.#slots.clear()
      member.release().catch(() => {})
    }
  }

  /** Starts and stops the slots, until the membership is lost. */
  async #follow (member) {
    const { signal } = this.#stop
    for (let known; member.held;) {
      try {
        const args = { path: this.#path, member: member.token, known }
        known = (await call(this.#core, 'partitions.assigned', args, { signal }, OWN)).partitions
        this.#loop.activate()
        this.#assign(member, known)
      } catch (error) {
        const isGone = error?.code === 'refused'
        if (signal.aborted || !(isGone || this.#loop.survives(error))) throw error
        if (isGone) this.#assign(member, [])
        await this.#loop.backOff('partitions.assigned', error, signal)
        if (isGone) return
      }
    }
  }

  #assign (member, numbers) {
    const assigned = new Set(numbers)
    for (const [number, { stop }] of this.#slots) {
      if (assigned.has(number) || stop.signal.aborted) continue
      stop.abort(this.#stop.signal.reason ?? createError('cancelled', `partition ${number} is no longer assigned to this worker`))
    }
    for (const number of assigned) {
      const earlier = this.#slots.get(number)
      if (earlier && !earlier.stop.signal.aborted) continue
      const stop = new AbortController()
      this.#slots.set(number, { stop, ended: this.#slot(member, number, stop.signal, earlier?.ended).catch(this.#fail) })
    }
  }

  async #slot (member, number, signal, earlier) {
    const args = { path: this.#path, member: member.token, partition: number }
    const backoff = new Loop(this.#core, 'partitions', this.#path, false)
    const isWanted = () => !signal.aborted && member.held
    await earlier
    while (isWanted()) {
      let partition
      try {
        partition = await this.#acquire('partitions.acquire', args, signal, Partition)
      } catch (error) {
        if (!isWanted()) return
        if (error.reason === 'not_assigned') { // #follow is about to stop this slot
          await backoff.pause(PAUSE_MS_MIN, signal)
          continue
        }
        // After another refusal, #follow learns that the member is gone.
        if (!backoff.survives(error) && !['refused', 'no_node'].includes(error.code)) throw error
        await backoff.backOff('partitions.acquire', error, signal)
        continue
      }
      partition.number = number
      backoff.activate()
      const message = await this.#runTask(partition, signal)
      if (isWanted()) await backoff.backOff('partitions.run', { message }, signal)
    }
  }

  /** Resolves to the reason why the task has ended. */
  async #runTask (partition, signal) {
    const task = this.#task
    const unsubscribe = onAbort(signal, reason => partition[interrupt](reason))
    try {
      await partition[runBlock](() => signal.aborted ? undefined : task(partition))
      return `the task of partition ${partition.number} has returned`
    } catch (error) {
      const isConsequence = error instanceof TidelockError || [error, error?.cause].includes(partition.signal.reason)
      if (!isConsequence || !(signal.aborted || partition.loss)) this.#loop.print('partitions.run', error)
      return String(describeFailure(error))
    } finally {
      unsubscribe()
    }
  }
}

module.exports = { PartitionsLoop }
