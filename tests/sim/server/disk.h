/* disk.h -- the disk of a server's log: bytes as in production (core/log/record.h), which
 * may be late, torn by a crash, damaged at rest or without room. */
#ifndef TESTS_SIM_DISK_H
#define TESTS_SIM_DISK_H

#include "core/base/list.h"
#include "core/log/record.h"
#include "core/paxos/paxos.h"

struct world;
struct server;

struct disk {
    struct buf segment; /* header and groups; behind `durable` it may vanish */
    size_t durable;     /* bytes on the platter */
    uint64_t generation, number, sum;
    struct list queue;
    uint64_t seq_writing, seq_durable;
    bool writing;
    bool crash_when_synced, sync_fails; /* the next sync: see faults.c */
    bool damaged;                       /* at rest: recovery must notice */
    uint64_t full_until_us;             /* no more space than `room` bytes until then */
    size_t room;
    struct ballot promised_durable; /* for the checks */
    uint64_t chosen_durable;        /* known as chosen after a crash, too */
};

struct disk_restored {
    struct ballot promised;
    uint64_t chosen, boot;
    uint32_t votes_count;
    struct vote votes[WINDOW_MAX];
};

/* --- disk.c --- */

void disk_format(struct disk *d, uint32_t node);
void disk_fini(struct disk *d);
/* An empty log, but for the promise and what is known as chosen without it. */
void disk_begin_at(struct server *n, struct ballot promised, uint64_t chosen);
void disk_append(struct server *n, const struct paxos_write *write);
/* An older copy of its log takes the place of the newest. */
void disk_put_back(struct server *n, struct bytes copy);
void disk_crash(struct server *n); /* loses and tears what was not synced */
/* False: its log is damaged, and says so; the server must stay away. */
bool disk_recover(struct world *w, uint32_t node, struct disk_restored *restored);

/* No space is left but `room` bytes in files that are there already. Replica and clients
 * hear so at once; once the room is used, what is written waits for space. */
void disk_fill(struct server *n, size_t room, uint64_t ms);
void disk_free(struct server *n); /* there is space again */
bool disk_is_full(const struct server *n);

/* --- damage.c; false: nothing there to harm --- */

bool disk_rot(struct world *w, struct disk *d);
bool disk_lose_write(struct world *w, struct disk *d);
bool disk_misdirect_write(struct world *w, struct disk *d);

#endif
