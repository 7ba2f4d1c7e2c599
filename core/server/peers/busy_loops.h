/* busy_loops.h -- tells the pacers (pacer.h) that the loop at one end of a link is busy.
 *
 * A piece and its receipt each wait for the current loop iteration. A pacer would take a series of
 * long iterations for a slow link, and send only its smallest window in each. A busy server that
 * receives values therefore sends this note (notes.h), which release 0.3 ignores:
 *
 *     0x80 | the length of its iterations in milliseconds, LEB128 */
#ifndef CORE_SERVER_PEERS_BUSY_LOOPS_H
#define CORE_SERVER_PEERS_BUSY_LOOPS_H

#include "core/server/peers/peers.h"

/* Call it at the end of each iteration. */
void busy_loops_count(struct peers *p, uint64_t began_ms, uint64_t ended_ms);
/* For notes.c. False: the note is of another kind. */
bool busy_loops_take(struct peers *p, uint32_t from, struct bytes note);

#endif
