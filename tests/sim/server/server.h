/* server.h -- one server of the cluster: its memory, its disk, its clock, and its life from
 * start to crash, again and again. What its replica asks for is in effects.h. */
#ifndef TESTS_SIM_SERVER_H
#define TESTS_SIM_SERVER_H

#include "core/replica/replica.h"
#include "tests/lib/storage/cold_disk.h"
#include "tests/lib/storage/memory_store.h"
#include "tests/sim/server/disk.h"
#include "tests/sim/world/events.h"
#include "tests/sim/server/cpu_time.h"

struct driver;
struct lua_host;

enum {
    SIM_SLOTS_MAX = 1 << 13,
    SLEEPS = 8, /* remembered */
};

struct slot_memory { /* what read_log() answers from */
    uint64_t slot;
    struct proposal proposal;
};

struct deferred { /* an event that waits until its node runs again */
    happen_fn run;
    void *ctx;
};

struct sleep { /* the process did not run; until 0: none */
    uint64_t from_us, until_us;
};

struct server {
    struct world *world;
    uint32_t id;
    uint64_t incarnation; /* of its disk */
    uint32_t founding;    /* of the cluster that it belongs to */
    bool joins;           /* it founded nothing */
    uint32_t let_in_by;   /* the number of the roster that has it; 0 = a founder's */
    bool away;            /* not a member yet, or no more: nobody starts it */

    /* Its process. */
    bool up, turning;
    uint64_t ticked_ms; /* its replica, last */
    uint64_t life; /* rises with every crash: events of an earlier life are void */
    struct replica *replica;
    struct driver *front; /* NULL: there are no guests */
    struct lua_host *host;
    struct cpu_time_clock work;
    uint64_t zxid_told; /* of the last transaction told of in this life; 0 = none yet */
    bool told_full;     /* its replica was told that the disk is */

    /* What outlives it. */
    struct disk disk;
    struct slot_memory *slots; /* by slot, as in the log */
    uint64_t trimmed;          /* up to here it holds nothing any more */
    uint32_t level_stored;     /* the highest of what is on its disk; 0 = the first */
    struct memory_store store; /* snapshots */
    struct kv_overlay flushed; /* on disk */
    struct cold_disk cold;     /* ... as the loop reads it */
    struct kv_overlay applied; /* above it */
    struct list held;          /* frames that wait for a write: network.c */

    /* Its clocks. */
    int64_t wall_offset_ms;
    uint64_t clock_us, clock_set_us; /* its own clock, when it was last set */
    uint32_t clock_permille;         /* its rate */

    /* Pauses. */
    bool frozen;                 /* what happens to it happens when it wakes */
    uint64_t frozen_us;          /* since when, if it is */
    struct sleep sleeps[SLEEPS]; /* the newest long ones, in turn */
    uint32_t sleeps_next;
    struct deferred *deferred;
    size_t deferred_count, deferred_cap;

    /* Its end, and other faults. */
    uint32_t effects_left; /* it crashes at this effect, counted down; 0 = not */
    bool dying;            /* it did, within a step: it has no effects any more */
    uint32_t crashes_due;  /* soon after each of its next starts */
    bool lost;             /* for good: its disk is gone or damaged */
    bool
        differs; /* its state was changed behind its back: it must stop, and never return */
    bool lingers;       /* its process goes on when its replica says that it must stop */
    uint64_t stopped;   /* the event in which that was */
    bool older;         /* an older copy of its disk was put back: it must be refused */
    bool state_damaged; /* its state at rest: it cannot start from it */
    uint64_t slow_disk_us;
    uint64_t sync_us_min; /* see slow_disks_set() */
    uint64_t flush_from_us; /* nothing is written behind before */

    /* For the checks. */
    struct past_values *past_values;
    uint64_t history;  /* hash of the valid batches applied, in order */
    uint64_t expected; /* as leader: the history that the next batch is computed on */
    struct ballot expected_reign;
};

/* It was never started, and has an empty disk. */
void node_init(struct server *n, struct world *w, uint32_t id);
void node_fini(struct server *n);
void node_start(struct server *n);
void node_crash(struct server *n);
void node_wipe(struct server *n); /* down, and its memory is gone */

/* All that it has applied lies on its disk, where a read takes so long; 0: in memory. */
void node_chill(struct server *n, uint32_t read_us);

void node_soon(struct server *n);    /* a turn, soon */
void node_durable(struct server *n); /* more of its log is */
int node_strong_read(struct server *n, uint64_t tag, uint64_t session);
void node_peer_down(struct server *n, uint32_t peer);
void node_peer_up(struct server *n, uint32_t peer);

struct replica_time node_time(const struct server *n);
void node_clock_rate(struct server *n, uint32_t permille);

#endif
