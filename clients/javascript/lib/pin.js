/** The identity of the cluster that a client first connected to. */
'use strict'

/** It is no TidelockError, because it is never fatal: the client's own cluster may come back. */
class Mismatch extends Error {}

class Pin {
  /** The cluster's ID, or 0 before the first connection. */
  founding = 0
  #recoveries = 0

  /** Takes the response to `hello`, and throws if the client must not use its server. */
  accept ({ founding = 0, recoveries = 0 }) {
    if (this.founding && founding !== this.founding) {
      throw new Mismatch('wrong_cluster: the server belongs to another cluster than the one that this client first ' +
        'connected to. If the cluster was replaced on purpose, restart the application')
    }
    if (recoveries < this.#recoveries) {
      throw new Mismatch('wrong_cluster: the server has outdated data from before the cluster\'s last restore or recovery')
    }
    if (founding) [this.founding, this.#recoveries] = [founding, recoveries]
  }
}

module.exports = { Mismatch, Pin }
