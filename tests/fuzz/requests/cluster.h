/* cluster.h -- the servers under test: the production service, replica and recipe host on
 * the simulator's virtual time and sockets (tests/sim/server/front.c, sockets.c).
 *
 * The log and the state are in memory, and links between servers lose nothing. The
 * simulator's own servers are not used, because their checkers model its own workloads. */
#ifndef TESTS_FUZZ_REQUESTS_CLUSTER_H
#define TESTS_FUZZ_REQUESTS_CLUSTER_H

#include "core/access/principal.h"
#include "tests/sim/server/sockets.h"

struct client_protocol;
struct conn;
struct kv_overlay;

/* Measures the servers, one event at a time: see ../cost/oracles.h. */
struct cluster_observer {
    void (*event_begins)(void);
    /* `server` is the id of the server that worked, or 0. */
    void (*event_ended)(uint32_t server, bool ends_iteration);
    uint64_t (*cpu_ns)(void);
    /* Ends cluster_run() early. Work takes no simulated time, so a millisecond can hold minutes. */
    bool (*must_pause)(void);
    struct work_clock *clock;
    void (*state_created)(struct kv_overlay *applied);
};

struct cluster_options {
    uint32_t servers;
    enum access_mode access;
    bool small_tree;     /* the tree's size limits are within reach of a few requests */
    bool small_shares;   /* and so are the per-user shares */
    bool default_shares; /* without either, users have no limits */
    /* With an observer, recipes have their limit on CPU time, snapshots have their real page
     * size, and invariants are checked only when a server stops. */
    const struct cluster_observer *observer;
};

/* There is one cluster at a time. It has a leader when cluster_start() returns. */
void cluster_start(const struct cluster_options *options);
/* Checks the state's invariants and frees everything. The caller has closed its wires. */
void cluster_stop(void);

/* With an observer: a server's next turn waits as long as the previous one has worked, so that
 * timeouts become due during a backlog. */
extern bool cluster_turns_take_time;
void cluster_run(uint64_t us);
uint64_t cluster_now_us(void);
uint64_t
cluster_monotonic_us(void);    /* with an observer, it also advances within an event */
uint64_t cluster_events(void); /* since the start: a measure of work */
uint64_t cluster_cpu_ns(void); /* the clock that the servers see as their CPU time */
uint64_t
cluster_disk_bytes(void); /* the memory that stands in for the logs and the states */
uint32_t cluster_level(void);
uint64_t cluster_zxid(void);
uint64_t cluster_held_requests(void); /* that await their session's earlier requests */
/* The size of all waiting calls, as it counts against the cluster's limit, without those of other
 * users who are within their share. */
uint64_t cluster_waiting_bytes(const char *user);
/* True if a leader counts more unanswered requests than its waiting calls can have, or more
 * than `bytes_max` for one server. */
bool cluster_overcharges_origins(uint64_t bytes_max);
uint64_t cluster_waiting_calls(const char *user); /* in that user's account at the leader */
struct kv_view *cluster_view(void); /* the applied state of the most advanced server */

/* `server` is any number; it is taken modulo the size of the cluster. */
void cluster_restart(uint32_t server);
void cluster_stall_syncs(uint64_t ms); /* of all servers' logs */
void cluster_delay_batch(uint64_t ms); /* the next one, on its way to one follower */
void cluster_fill_disk(uint32_t server, uint64_t ms, bool completely);
void cluster_shift_wall_clock(uint32_t server, int64_t ms);
/* `*conn` is the server's end until time passes, or NULL if the server did not accept. */
struct wire *cluster_connect(uint32_t server, const struct client_protocol *protocol,
                             const struct wire_owner *owner, const struct conn **conn);

#endif
