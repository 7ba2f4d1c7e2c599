/* options.h -- what the world of one seed is like, and which faults may strike in it. All
 * of it is drawn from the seed before anything happens, and never changes. */
#ifndef TESTS_SIM_OPTIONS_H
#define TESTS_SIM_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

enum { SIM_NODES_MAX = 5 };
enum { MIRROR_DRIFT_PERMILLE = 10 }; /* of each clock, so two clocks differ by 2% at most */

/* Every kind of fault that strikes at a moment; the weather (frames lost, doubled, late;
 * syncs torn by crashes) comes on top. fault_<name>() is in faults.c or partitions.c. */
#define FAULTS(X)                                                                          \
    X(CRASH, crash)                                                                        \
    X(CRASH_LEADER, crash_leader)                                                          \
    X(CRASH_EFFECT, crash_effect)                                                          \
    X(CRASH_SYNCED, crash_synced)                                                          \
    X(SYNC_ERROR, sync_error)                                                              \
    X(POWER_CUT, power_cut)                                                                \
    X(CRASH_LOOP, crash_loop)                                                              \
    X(LOST_SERVER, lost_server)                                                            \
    X(BIT_ROT, bit_rot)                                                                    \
    X(LOST_WRITE, lost_write)                                                              \
    X(MISDIRECTED_WRITE, misdirected_write)                                                \
    X(ROTTEN_STATE, rotten_state)                                                          \
    X(FULL_DISK, full_disk)                                                                \
    X(SLOW_DISK, slow_disk)                                                                \
    X(FLUSH_STALL, flush_stall)                                                            \
    X(PAUSE, pause)                                                                        \
    X(PAUSE_LEADER, pause_leader)                                                          \
    X(WALL_CLOCK, wall_clock)                                                              \
    X(CLOCK_RATE, clock_rate)                                                              \
    X(CONNECTION, connection)                                                              \
    X(DUEL, duel)                                                                          \
    X(CLOG, clog)                                                                          \
    X(REPLAY, replay)                                                                      \
    X(HALVES, halves)                                                                      \
    X(ISOLATE, isolate)                                                                    \
    X(ONE_WAY, one_way)                                                                    \
    X(RING, ring)                                                                          \
    X(CHAIN, chain)                                                                        \
    X(BRIDGE, bridge)                                                                      \
    X(STAR, star)                                                                          \
    X(HAND_OVER, hand_over)                                                                \
    X(PAUSE_CLIENT, pause_client)                                                          \
    X(ASK_TWICE, ask_twice)                                                                \
    X(GUEST_NAPS, guest_naps)                                                              \
    X(GUESTS_CUT, guests_cut)                                                              \
    X(GUESTS_STALL, guests_stall)                                                          \
    X(GUEST_DIES, guest_dies)

enum fault_kind {
#define X(constant, name) FAULT_##constant,
    FAULTS(X)
#undef X
        FAULT_KINDS
};
#define FAULT_BIT(constant) ((uint64_t)1 << FAULT_##constant)

struct options {
    uint64_t seed;
    const char *scenario; /* NULL: a life as life.c has it */
    bool trace;
    uint32_t nodes, clients;
    uint32_t guests;       /* clients that are the client library */
    uint32_t nap_permille; /* of a guest's moves: it sleeps for about a session's time */
    uint32_t bulk_bytes;   /* of what guests write, at most; 0 = a few */
    bool crowd;            /* many guests, whose sessions expire again and again */
    uint32_t use;          /* enum use_kind of uses.h: the recipe that clients use */
    bool use_followed;     /* ... and another one reacts to all that it does */
    uint32_t founders;     /* of the nodes; the others may join */
    uint32_t admin_gap_ms; /* 0 = nobody changes who belongs */
    bool subtree_workload;            /* somebody copies and deletes large trees: subtree_workload.c */
    bool auth_workload;           /* users with names, in a cluster that judges: auth_workload.c */
    uint64_t faults;       /* FAULT_BITs of the kinds that may strike */
    bool timer_workload;
    bool lease_workload;
    bool mirrors; /* mirror_workload.h */
    bool listings;              /* guests read listings in pages: guest_lists.c */
    uint32_t zookeeper_clients; /* only in seeds with guests */
    uint32_t life_ms, fault_gap_ms, client_gap_us;
    uint32_t loss_permille, double_permille, slow_permille; /* of frames */
    bool ordered;                /* frames of one link do not overtake each other */
    uint32_t flight_us, sync_us; /* at most, when nothing is slow */
    uint32_t link_kbit;   /* per second on each link (streams.h); 0 = unlimited */
    uint32_t distance_us; /* added to every flight on such a link */
    uint32_t cold_us; /* a read of what was written behind; 0 = all stays in memory */
    uint32_t session_ms;
    uint32_t own_bytes;      /* that clients write into their own nodes; 0 = a few */
    uint32_t upgrade_ms;     /* until then, servers speak the previous level */
    uint32_t log_slots;      /* that are kept below the flushed ones; 0 = all */
    uint32_t drift_permille; /* how far a clock's rate may be off */
    uint32_t lead_priorities[SIM_NODES_MAX]; /* by id - 1 */
    uint32_t lease_ms;       /* of leaders; 0 = every read asks a quorum */
};

struct options options_draw(uint64_t seed);
void options_crowd(struct options *o);      /* makes it one: for long runs */
void options_mirrors(struct options *o);    /* adds linearizable mirrors */
struct options options_calm(uint64_t seed); /* nothing goes wrong by itself */
void options_print(const struct options *o);

#endif
