/* tenure.h -- how sessions live and end, known from what was chosen (I6).
 *
 *     T1  a session opens once, and ends once
 *     T2  an ephemeral node is made for a session that lives
 *     T3  a session's end leaves none of its ephemeral nodes
 *     T4  nobody but a client, and what cleans up behind its calls, deletes an ephemeral node
 *         whose session lives, unless it has a lease (K4 of lifetimes.h) or is asked to stop (V3)
 *     T5  a session is closed by who knows its secret, else it expires; never early (A4)
 *     T6  every node that a client was told it made for its session is there, and no other
 *     T7  in the end no session lives but those of clients that do (life.c) */
#ifndef TESTS_SIM_TENURE_H
#define TESTS_SIM_TENURE_H

#include "core/base/bytes.h"
#include "tests/sim/world/base.h"

struct lifetimes;
struct op;
struct txn;

void tenure_init(struct world *w);
void tenure_fini(struct world *w);

/* The records of lifetimes.h, which are kept and reset together with these. */
struct lifetimes *tenure_lifetimes(const struct world *w);

/* The history. */
void tenure_txn(struct world *w, const struct txn *t, uint64_t zxid);
void tenure_op(struct world *w, const struct op *op);
void tenure_txn_end(struct world *w);

/* Of sessions up to this zxid it is not known which still live, and what they own. */
void tenure_refounded(struct world *w, uint64_t zxid);

/* Its owner is about to close it. */
void tenure_condemn(struct world *w, uint64_t session);
uint64_t tenure_open(const struct world *w); /* sessions that live */
bool tenure_is_condemned(const struct world *w, uint64_t session);
bool tenure_lives(const struct world *w, uint64_t session);
uint64_t tenure_ended(const struct world *w, uint64_t session); /* its zxid; 0: not yet */
uint64_t tenure_ephemerals(const struct world *w, uint64_t session);
/* How often the node of this path was set since it was made. */
uint64_t tenure_sets(const struct world *w, struct bytes path);

#endif
