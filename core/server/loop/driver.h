/* driver.h -- gives the pure replica what it needs of the world: the log, the state at
 * rest, the clock, the peers, and one turn of the loop after another.
 *
 * A TURN (uv_prepare, so it sees what timers, sockets and wake-ups of this turn brought,
 * and runs right before the loop may sleep): what was read ahead goes on (held.h,
 * job_prefetch.h) -> what became durable or flushed is told -> clients' requests start
 *     -> replica_turn(), which asks whether what is ready waits for more (gather.h)
 *     -> log_submit() -> peers' and clients' output leaves, one write a connection
 *     -> state_turn()
 * The log's thread and the state's wake the loop when they are done; the turn then looks.
 *
 * A replica that must not go on, a server that lost its memory, or a state that cannot be
 * read, ends the process. */
#ifndef CORE_SERVER_LOOP_DRIVER_H
#define CORE_SERVER_LOOP_DRIVER_H

#include "core/replica/replica.h"
#include "core/server/setup/config.h"
#include "core/server/setup/datadir.h"
#include "core/server/peers/peers.h"

struct driver;
struct will_read;
struct state_ahead;

struct driver_clients { /* who asks; answers come within driver calls and turns */
    void *ctx;
    void (*answer)(void *ctx, uint64_t tag, int code, struct bytes result);
    void (*ready)(void *ctx, uint64_t tag, int code);
    /* As replica_io has them, from driver_open() on. Nothing may be asked within. */
    void (*txn)(void *ctx, const struct txn *t, uint64_t zxid);
    void (*applied)(void *ctx, uint64_t slot);
    void (*recalled)(void *ctx, uint64_t slot, uint64_t zxid_first, uint64_t zxid_last);
    /* That session was attached at another server when that stood at this zxid. */
    void (*attached)(void *ctx, uint64_t session, uint64_t zxid);
    /* The state is about to be replaced by a peer's, or is not any more: clients are to go
     * elsewhere meanwhile. */
    void (*installing)(void *ctx, bool installing);
    /* It is replaced: connections end, what they asked has no answer here. */
    void (*installed)(void *ctx);
    /* Starts what may start now. */
    void (*turn)(void *ctx);
    /* True when something became startable since: another round is due. */
    bool (*again)(void *ctx);
    void (*flush)(void *ctx);
    /* Some of them watch something. */
    bool (*listens)(void *ctx);
};

struct driver_config {
    uv_loop_t *loop;
    const struct config *config; /* borrowed */
    struct datadir *datadir;     /* borrowed */
    const struct address *advertise;
    struct driver_clients clients;
    struct denials *denials; /* borrowed: core/access/denials.h */
    struct user_shares *shares; /* borrowed: core/access/user_shares.h */
    struct scheduler *scheduler; /* borrowed */
    struct history_store *history;     /* borrowed, or NULL */
    /* This server is no member any more: it is to stop, and need not hurry. */
    void (*ended)(void *ctx);
    void *ctx;
};

/* Opens log and state, and begins to take part: at once when this server has joined
 * (identity.h), else when it has; until then requests get ERR_NO_QUORUM. 0, or a code and
 * one line in `why`; then driver_close() all the same, if *driver is not NULL. */
int driver_open(const struct driver_config *config, struct driver **driver, char *why,
                size_t why_size);
/* Two steps, as the loop must run out between them: nothing is asked any more, everything
 * is flushed and synced; then the memory goes. */
void driver_close(struct driver *d);
void driver_free(struct driver *d);

/* As replica.h; ERR_DISK_FULL too. */
int driver_submit(struct driver *d, uint64_t tag, uint64_t flow, struct bytes request);
int driver_read(struct driver *d, uint64_t tag, uint64_t session);
/* Tells the other servers; it may be lost. */
void driver_attached(struct driver *d, uint64_t session, uint64_t zxid);
int driver_transfer(struct driver *d, uint32_t node); /* as replica_transfer_manually() */
/* The server is stopping. Starts a transfer to any server if it leads, as replica_transfer(). */
int driver_step_down(struct driver *d);

/* The applied state; what it returns stays until the turn ends. */
struct kv_view *driver_view(struct driver *d);
/* While the disk is cold (core/state/state.h): has the cells that a request will read (cells.h)
 * read ahead, as state_ahead() does. False: they are in memory, as far as its bytes tell. */
bool driver_is_cold(struct driver *d);
bool driver_read_ahead(struct driver *d, const struct will_read *w,
                       struct state_ahead *ahead);
void driver_ahead(struct driver *d, struct state_ahead *ahead); /* the same, as asked */
struct replica_status driver_status(const struct driver *d);
/* What is on its disk is not what was written there: core/state/scrub.h. */
bool driver_differs(const struct driver *d);
uint64_t driver_zxid(const struct driver *d); /* the newest applied */
/* How old what is applied here may be. */
struct driver_age {
    uint64_t lag_ms;        /* at most; UINT64_MAX: not known, until a strong read was answered */
    uint64_t leaderless_ms; /* how long no leader that serves was heard of; 0: one is */
};
struct driver_age driver_age(const struct driver *d);
bool driver_disk_full(struct driver *d); /* this server rejects what would take more space */
/* The zxid before the cluster's first transaction; 0 if this server joined later. */
uint64_t driver_first_zxid(const struct driver *d);
bool driver_is_new(const struct driver *d); /* it has applied no transaction */
nodes_set driver_full_members(const struct driver *d); /* whose disks are full */
bool driver_cluster_full(const struct driver *d); /* see replica_cluster_full() */
struct quarantine *driver_quarantine(struct driver *d); /* NULL until it has joined */
struct mirror_holders *driver_mirror_holders(struct driver *d); /* likewise */
/* As replica_quarantine_add(), and writes to the peers' sockets at once. */
void driver_quarantine_add(struct driver *d, uint64_t fingerprint, uint64_t left_ms);
const struct tree_tally *driver_tally(const struct driver *d); /* of the applied tree */
/* A chosen slot, as log_read() gives it. */
int driver_read_log(struct driver *d, uint64_t slot, struct proposal *p);
struct queries *driver_queries(struct driver *d);
struct resolver *driver_resolver(struct driver *d); /* to look into: core/resolver/inspect.h */
uint64_t driver_boot(const struct driver *d);
const struct lua_host *driver_host(const struct driver *d);
struct peers *driver_peers(struct driver *d);
uint64_t driver_founding(const struct driver *d); /* of identity.h; 0 = not joined */
/* As replica.h: who belongs, and how far they are. */
const struct roster *driver_roster(const struct driver *d);
uint64_t driver_member_chosen(const struct driver *d, uint32_t id);

#endif
