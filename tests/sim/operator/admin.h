/* admin.h -- who belongs to the cluster, and the admin who changes that. */
#ifndef TESTS_SIM_ADMIN_H
#define TESTS_SIM_ADMIN_H

#include "core/machine/roster.h"

struct server;
struct world;

void admin_init(struct world *w);
void admin_fini(struct world *w);
void admin_start(struct world *w);
struct roster admin_founders(const struct server *n);     /* as that server believes */
const struct roster *admin_roster(const struct world *w); /* the newest anybody knows */
bool admin_counts(const struct server *n); /* it is a member, and has its memory */
/* Some roster has it, and no predecessor of it. */
bool admin_seated(const struct server *n);
void admin_members(struct server *n); /* it goes by another roster */
/* Damage may cost this server its memory, and nothing else. */
bool admin_may_lose(const struct world *w, const struct server *n);
void admin_lost(struct server *n); /* it did: it is another one from now on, and joins */
void admin_tick(struct server *n); /* its process ends when it has left */
bool admin_was_removed(const struct server *n); /* by what it knows itself */
bool admin_roster_is_durable(const struct server *n); /* the one that it goes by */
/* A ballot proposes, under the configuration that its server goes by now. */
void admin_ballot_acts(struct server *n, struct ballot ballot);
nodes_set admin_voters(const struct world *w, struct ballot ballot);
/* Asks for a change, until he is told how it ended; who joins is started then. */
void admin_begin(struct world *w, enum member_action action, const struct server *n);
bool admin_busy(struct world *w);  /* he still waits, and asks once more if that is due */
void admin_wipe(struct server *n); /* it loses its memory, and is another from now on */
void admin_start_as_founder(struct server *n);
void admin_refounded(struct world *w, const struct roster *m, uint64_t slot);
bool admin_owns(uint64_t tag);
void admin_answer(struct world *w, uint64_t tag, int code, struct bytes result);

#endif
