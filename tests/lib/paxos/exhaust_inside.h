/* exhaust_inside.h -- the small cluster of exhaust.h, as the files that make it share it:
 *
 *     exhaust.c       the search: every action from every state, each state once
 *     exhaust_acts.c  what can happen, on the real paxos_step(), and who judges it
 *     exhaust_same.c  which states are the same, and which messages are dead
 *
 * There is one world, whose states the search writes over each other. */
#ifndef TESTS_LIB_EXHAUST_INSIDE_H
#define TESTS_LIB_EXHAUST_INSIDE_H

#include "core/paxos/inside.h"
#include "tests/lib/paxos/exhaust.h"

enum {
    SERVERS = EXHAUST_SERVERS,
    CANDIDATES = 2,
    SLOTS_MAX = 2,
    ROUNDS_MAX = 2,
    LOG_MAX = 16,
    HELD_MAX = 16,
    MESSAGES_MAX = 256,
    REFS_MANY = 1 << 30, /* blobs outlive every copy of a state */
};

struct server {
    struct paxos paxos;
    struct paxos_write log[LOG_MAX];
    uint32_t log_count, log_durable, log_boot; /* boot: records before this start */
    struct paxos_send held[HELD_MAX];
    uint32_t held_count;
    bool campaigned;
};

struct sent {
    uint32_t to;
    uint64_t hash;
    struct paxos_message message;
};

struct value { /* of one slot at one ballot: who had it on disk at any time */
    nodes_set nodes;
    uint64_t value; /* hash of the proposal; 0 = none */
};

struct exhaust_world {
    struct server servers[SERVERS];
    struct sent messages[MESSAGES_MAX];
    uint32_t messages_count;
    uint64_t hashes[SERVERS];
    struct value votes[SLOTS_MAX + 1][ROUNDS_MAX + 1][SERVERS + 1]; /* slot, round, node */
    uint64_t chosen[SLOTS_MAX + 1];
    struct proposal canon[SLOTS_MAX + 1];
    uint32_t crashes_left;
};

extern struct exhaust_world exhaust_world;
extern struct exhaust_bounds exhaust_bounds; /* of this search */
static struct exhaust_world *const world = &exhaust_world;
static const struct exhaust_bounds *const bounds = &exhaust_bounds;

static inline bool may_crash(const struct server *n)
{
    return world->crashes_left > 0 && n->paxos.config.self == bounds->victim;
}

/* --- exhaust.c --- */

void exhaust_breach(const char *what, uint64_t slot);

/* --- exhaust_acts.c --- */

enum action { DELIVER, SYNC, CAMPAIGN, PROPOSE, BEAT, LEARN, CRASH, ACTIONS };

void exhaust_begin(void); /* all servers start, with nothing on their disks */
/* `which`: the message, who tells it, or what the crash keeps. False: it cannot happen. */
bool exhaust_act(enum action action, struct server *n, uint32_t which);
void exhaust_blobs_refresh(void); /* after a state was written over: see REFS_MANY */

/* --- exhaust_same.c --- */

uint64_t exhaust_hash_proposal(const struct proposal *p);
uint64_t exhaust_hash_message(uint32_t to, const struct paxos_message *m);
uint64_t exhaust_hash_server(const struct server *n);
uint64_t exhaust_hash_world(void); /* never 0 */
/* Whether it has no effect now, nor ever will. */
bool exhaust_is_dead(const struct sent *s);

#endif
