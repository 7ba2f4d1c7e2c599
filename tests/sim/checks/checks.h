/* checks.h -- what must hold after every event, judged by who sees everything (S1 to S11 of
 * checks.c). Rooms tell here what happens. */
#ifndef TESTS_SIM_CHECKS_H
#define TESTS_SIM_CHECKS_H

#include "core/log/record.h"
#include "core/machine/roster.h"
#include "core/paxos/paxos.h"

struct disk_restored;
struct server;
struct world;

void checks_init(struct world *w);
void checks_fini(struct world *w);
void checks_vote_durable(struct world *w, uint32_t node, const struct log_record *r);
void checks_created(struct world *w, struct server *n, const struct vote *v);
void checks_announces(struct world *w, uint32_t node, uint64_t slot);
void checks_takes(struct world *w, const struct server *n, const struct paxos_write *write);
void checks_leaves(struct world *w, struct server *from, struct bytes frame);
void checks_applied(struct world *w, struct server *n, uint64_t slot,
                    const struct proposal *p, bool counted);
/* A strong read was passed to the replica, and the replica has released it. */
void checks_read_begins(struct world *w, const struct server *n, uint64_t tag);
void checks_read_ends(struct world *w, const struct server *n, uint64_t tag, int code);
void checks_wiped(struct world *w, uint32_t node);
void checks_refounded(struct world *w, const struct roster *m, uint64_t slot);
void checks_recalled(struct world *w, struct server *n, uint64_t slot, uint64_t zxid_first,
                     uint64_t zxid_last);
void checks_restored(struct world *w, uint32_t node, const struct disk_restored *r);
/* All cells of a server's state at a slot, as a hash. */
void checks_state(struct world *w, uint32_t node, uint64_t slot, uint64_t hash);
uint64_t checks_history(struct world *w, uint64_t slot);
uint64_t checks_clock_ms(struct world *w, uint64_t zxid); /* of its batch */
void checks_acknowledged(struct world *w, uint64_t zxid, uint64_t session, uint64_t seq);
void checks_end(struct world *w);

#endif
