/* driver_inside.h -- what the driver's files share; nobody else includes it. */
#ifndef CORE_SERVER_LOOP_DRIVER_INSIDE_H
#define CORE_SERVER_LOOP_DRIVER_INSIDE_H

#include "core/log/log.h"
#include "core/server/loop/driver.h"
#include "core/server/loop/gather.h"
#include "core/server/loop/held.h"
#include "core/server/loop/leader_history.h"
#include "core/server/loop/log_backlog.h"
#include "core/server/loop/store.h"
#include "core/server/loop/sync_latency.h"
#include "core/server/net/waker.h"
#include "core/state/state.h"

struct driver {
    struct driver_config config;
    struct log *log;
    struct state *state;
    _Atomic uint64_t claimed_bytes; /* the free space that the log must leave to the state */
    struct store store; /* of snapshots; on `state` */
    struct lua_host *host;
    struct peers *peers;
    struct rival_check *rival_check; /* or NULL */
    struct held_frames held; /* frames that are not given to the replica yet */
    struct replica *replica;
    uv_timer_t tick;
    uint64_t ticked_ms, tick_due_ms; /* by uv_now(): the last tick, and the next */
    uint64_t submitted_ms; /* the loop's time when a write last read the clocks */
    struct gather gather;            /* of writes and calls */
    bool gathers;                    /* what is ready to leave waits for more */
    bool has_installed; /* a snapshot, in this loop iteration */
    bool is_long;      /* the last turn did all that one may, and left some to this one */
    struct waker wake; /* from the log's and the state's threads */
    atomic_bool awaits_sync; /* the log's thread must wake the loop after a sync */
    uint64_t wake_at_us;     /* as the waker was told last */
    uv_prepare_t prepare;
    uv_check_t check;
    uint64_t began_ns, ended_ns; /* by uv_hrtime(): this iteration, and the previous one */
    uint64_t boot;
    uint64_t durable, trimmed; /* what the replica or the log was told last */
    uint64_t sending;          /* the slot of the snapshot that is being sent */
    bool installing;           /* as the clients were told last */
    uint64_t flush_due_ms;
    bool members_changed;
    uint64_t members_seq; /* the log record that stores the change; 0: it is on disk */
    bool outdated;        /* the others store a level that this program does not speak */
    bool level_changed;   /* of what is stored here */
    bool migrating;       /* a line says that the state has old formats */
    struct sync_latency syncs; /* of the log */
    struct backlog backlog;
    uint64_t appended; /* the last record since the last log_submit(); 0: there is none */
    struct leader_history leaders;
    struct ballot counted_term; /* the newest in counters.leader_changes */
    uint64_t heard_ms[NODES_MAX]; /* the loop time of each server's latest frame, by id - 1 */
    bool role_changed;      /* since the last line about it */
    bool leaderless;        /* for long, and a line says so */
    bool founded;           /* the replica knows who the founders are */
    uint64_t begins_ms;     /* takes no part before: FOUND_ALONE_MS */
    bool begun;
    uint64_t seen_slot;    /* the first of the log, when stats.c looked at it last, */
    int64_t seen_since_ms; /* and its time */
    bool removed;          /* this server was, and has not left yet */
    bool parts;            /* ... and clients are being told to go elsewhere */
};

/* Before, the replica promises nothing, votes for nothing and asks for no leadership: it is
 * not driven at all. */
static inline bool takes_part(const struct driver *d)
{
    return d->founded;
}

static inline bool disk_is_full(const struct driver *d)
{
    return log_spent(d->log) || state_spent(d->state);
}

void driver_open_peers(struct driver *d);  /* driver_peers.c */
void driver_start_turns(struct driver *d); /* driver_turn.c */
/* driver_tick.c */
void driver_on_tick(uv_timer_t *timer);
void driver_plan_tick(struct driver *d);
void driver_found_when_joined(struct driver *d);

/* At each tick: downgrade.c, and driver_addresses.c, where what this leader has found is asked
 * for. */
void driver_follow_places(struct driver *d);

/* driver_state.c: the duration of one full scrub of the state, for state_config.audit_ms. */
uint64_t driver_audit_ms(const struct config *c);
/* driver_io.c: what the replica wants done. */
struct replica_io driver_io(struct driver *d);

#endif
