/* service_state.h -- the data that all modules of this directory share: limits, connections
 * and the service. It depends on none of the modules that operate on it. README.md gives
 * their order. */
#ifndef CORE_SERVER_CLIENTS_SERVICE_STATE_H
#define CORE_SERVER_CLIENTS_SERVICE_STATE_H

#include "core/access/denials.h"
#include "core/access/principal.h"
#include "core/access/user_shares.h"
#include "core/machine/mirror_holders.h"
#include "core/scheduler/scheduler.h"
#include "core/server/clients/address_table.h"
#include "core/server/clients/hot_paths.h"
#include "core/server/clients/job.h"
#include "core/server/clients/protocol.h"
#include "core/server/loop/driver.h"
#include "core/server/net/out.h"
#include "core/server/net/tls_accept.h"
#include "core/server/setup/audit_files.h"
#include "core/watch/feed.h"

enum {
    SERVICE_READ_BYTES = 64 << 10,
    CONNS_ADMIN_MORE = 64,        /* beyond all others, for administrators */
    CONNS_ADDRESS_PERCENT = 75,   /* of all connections, for one address */
    CONNS_PENDING_PERCENT = 25,   /* ... for those that have not authenticated yet, */
    CONNS_PENDING_MIN = 64,       /* and this many even on a full server */
    CONNS_PENDING_MAX = 2500,     /* each may hold the buffers of a TLS handshake */
    CONNS_KEEPING_BUFFERS = 1000, /* with more, buffers are freed after each write */
    SERVICE_IN_MAX = 64 << 20,    /* incomplete messages of all connections */
    SERVICE_OUT_MAX = 256 << 20,  /* unread output of all connections */
    SERVICE_OUT_AIM = SERVICE_OUT_MAX / 2, /* then large output waits */
    SHARE_PART =
        4, /* a connection may hold this part of the free request slots and bytes, */
    CONN_JOBS_MIN = 8,                   /* and this many slots in any case */
    CONN_JOBS_MAX = LIMIT(4096, 64),     /* unanswered requests: then stop reading */
    CONN_OUT_AIM = LIMIT(1 << 20, 4096), /* unread output: then stop reading */
    CONN_OUT_MAX = 64 << 20,             /* unread output: then close */
    CONN_SESSIONS_MAX = LIMIT(1024, 8),
    CONN_HELLO_MS = 10000,          /* to complete the handshake */
    CONN_SILENT_MS = 30000,         /* within a message */
    CONN_MESSAGE_MS = 60000,        /* from its first byte to its last, while it is read */
    CONN_HELD_BYTES_MAX = 16 << 10, /* of input in which renewals pass a held message */
    CONN_UNREAD_MS = 60000,         /* without any output being read */
    CONN_RESTS_MS = 5000,           /* idle time after which spare memory is released */
    CONN_PARTING_MS = 3000,         /* for the client to notice our shutdown */
};

/* --- owned by admission.h --- */

struct admission {
    struct address_table addresses;
    uint64_t evictions;
    uint64_t rejected_ms, evicted_ms;          /* of the latest one; 0: never */
    uint64_t rejected_log_ms, evicted_log_ms;  /* of the latest log line */
    char why[sizeof "busy: " + SHARE_WHY_MAX]; /* of the latest rejection */
};

/* --- owned by attached.h --- */

struct attached {
    struct table sessions;
};

/* --- owned by audit_log.h --- */

struct audit_log {
    struct audit_files *files; /* NULL: the audit log is off */
    bool writes;               /* every transaction */
    bool behind;               /* it is catching up from the Paxos log */
    uint64_t zxid;             /* the newest transaction examined */
    uint64_t safe;             /* the newest transaction whose lines the writer has */
    uint64_t told;             /* the newest transaction that has a line */
    uint64_t marked_ms, swept_ms;
    uint64_t turn; /* a loop iteration, */
    size_t
        turn_bytes; /* ... and the slots that it has read and the paths that it has formatted */
    size_t unmarked_bytes; /* written since the last `mark` line */
    bool lost;             /* login or denial lines were lost; they cannot be regenerated */
    struct buf due; /* transactions that await their lines: zxid, time and txn each */
    size_t due_at, ops_at; /* the next of them, and its next operation */
    struct buf unfinished; /* its lines so far; a restart could not resume among them */
    struct buf lines;
};

/* --- owned by event_acls.h --- */

struct event_acls {
    struct event_acl_generation {
        struct buf entries, acls;
        uint64_t zxid; /* of the last entry */
    } older, newer;
    uint64_t lost_zxid; /* entries up to this one were discarded */
};

/* --- owned by held_output.h --- */

struct held_output {
    struct buf bytes, marks;
    size_t bytes_at, marks_at; /* what precedes these offsets was released */
};

/* --- owned by handover.h --- */

struct handover {
    uint64_t tag; /* of the job that requested the transfer; 0: none */
    uint64_t until_ms;
};

/* --- owned by meter.h --- */

struct meter {
    uint64_t steps;                /* of the current task */
    const struct kv_far *database; /* its counters; NULL: all is in memory */
    struct kv_far before;          /* the counters when the task began */
    const struct work_clock *cpu;  /* of the loop's thread; may be NULL */
    uint32_t began_cpu_ms;
};

/* --- owned by slow_watchers.h --- */

struct slow_watcher {
    uint32_t sweeps;        /* that found its socket full, since it last had no backlog */
    uint64_t backlog;       /* feed_backlog() when the current period began */
    uint64_t awaited_zxid;  /* its last held response waits for the events up to here */
    uint64_t given_up_zxid; /* of the last `lagged` that it got for being too slow */
};

/* --- owned by slow_log.h --- */

enum {
    SLOW_LOG_SLOTS = 64, /* for calls, and as many for all others */
    SLOW_LOG_THRESHOLD_US = 10000,
    SLOW_LOG_KEPT_MS = 600000,
};

struct slow_request {
    uint64_t ended_ms; /* of the loop's clock */
    uint64_t took_us;
    uint64_t queued_us; /* the part spent waiting to start */
    const char *method; /* static */
    int code;
    uint32_t leaders; /* leader changes during the request */
    uint32_t stalls;  /* loop iterations that stalled during it */
    uint32_t disk_us; /* the log's sync latency when it ended */
    char address[64];
    char name[64];
    char user[ACCESS_NAME_MAX + 1];
    uint32_t about_len;
    uint8_t about[JOB_ABOUT_BYTES];
};

struct slow_slots {
    struct slow_request at[SLOW_LOG_SLOTS];
    /* At `floor_ms`, every slot took at least `floor_us`. Under load this spares most searches. */
    uint64_t floor_us, floor_ms;
};

struct slow_log {
    struct slow_slots others, calls;
};

/* --- owned by user_load.h --- */

enum load_pause { PAUSE_REQUESTS, PAUSE_REQUEST_BYTES, PAUSE_OUTPUT, PAUSE_RATE, PAUSES };

struct paused_conns {
    struct service *service;
    struct user_load *user; /* NULL: those without a user */
    struct list at[PAUSES];
    struct list member;        /* of user_loads.pausing */
    struct work_source source; /* resumes them */
};

struct replay_work { /* watches.c */
    struct service *service;
    struct replay_group group;
    struct work_source source;
};

struct user_load {
    /* SHARE_WAITING_CALLS and SHARE_WAITING_BYTES count all calls in flight here, because
     * only the leader knows which of them wait. */
    struct user_usage usage;
    uint64_t account_id;  /* of the scheduler */
    uint64_t input_bytes; /* received, and not yet taken as messages */
    uint64_t renewals;    /* among its requests in flight */
    uint64_t rate_credit; /* in thousandths of a request */
    uint64_t rate_ms;     /* when the credit was last raised */
    struct paused_conns paused;
    struct replay_work replays;
};

struct user_loads {
    struct user_ledger ledger;  /* of struct user_load */
    struct list pausing;        /* of struct paused_conns that may have connections */
    struct paused_conns paused; /* of the connections without a user, */
    struct replay_work replays; /* likewise */
    struct table orphans;       /* by tag */
    struct list orphans_all;
    uint64_t orphan_bytes;
    uint64_t writers[2]; /* the last two keys that wrote in this iteration; 0: none */
    uint64_t logged_hits[SHARE_KINDS], logged_ms[SHARE_KINDS];
};

struct conn_load {
    struct user_load *user; /* NULL: no limits */
    struct load_charge {
        uint64_t connections, requests, request_bytes, calls, call_bytes;
        uint64_t input_bytes, output_bytes, renewals;
    } charged;
    struct load_paused {
        struct list link;
        struct conn *conn; /* NULL: it is not paused */
    } * paused;            /* by enum load_pause; NULL until it is first paused */
};

/* --- connections and the service --- */

enum { ENTRANCES_MAX = 8 };

struct protocol_listener {              /* a protocol that this server offers */
    const struct client_protocol *wire; /* NULL: free */
    void *all;                          /* the handler's per-server memory */
    uint64_t *answers; /* counts by method and code: protocol_listener_responses() */
    uint32_t clients;  /* open connections that have completed the handshake */
    uint32_t jobs;     /* of its open connections */
};

enum { CODES_MAX = 128 }; /* of core/base/errors.h, without their sign */

static inline uint64_t *
protocol_listener_responses(const struct protocol_listener *protocol_listener,
                            uint32_t method, int code)
{
    return &protocol_listener->answers[method * CODES_MAX + (uint32_t) -code];
}

struct entrance { /* a listener and its protocol */
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct service *service;
    struct protocol_listener *protocol_listener;
    uint32_t accepts; /* in this iteration */
    /* Accepts a further connection. libuv holds that for us, and no more until we take it. */
    struct work_source source;
};

struct conn {
    struct service *service;
    const struct client_protocol *wire;
    struct protocol_listener *protocol_listener;
    void *all;          /* as in its protocol_listener */
    struct list member; /* of service->conns */
    /* Its sources (conn_io.h): requests, renewals that pass them, watches and late output. */
    struct work_source work, renewal, feed, flush;
    union { /* a TCP connection or a Unix socket's */
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct out out;
    struct held_output held;
    struct buf relayed; /* messages for client_protocol.relay, */
    size_t relay_bytes; /* and what that function holds, which counts as input */
    struct slow_watcher slow;
    struct tls_accept tls_accept; /* detects TLS and decrypts the input */
    struct buf in;
    uint64_t skips; /* bytes of future input to discard */
    bool greeted, reading, shaking, doomed, ending, closing;
    bool is_readable;  /* its socket may have input that no step has read yet */
    bool renewed_last; /* its latest request was a renewal */
    bool retries;      /* conn_retry() */
    bool is_behind; /* its events are (core/watch/feed.h), so other output is held back, */
    bool is_notifying;    /* except while this is set */
    bool has_pinned;      /* it may own the snapshot of a listing (listing_pages.h) */
    bool has_changed_key; /* with a second hello, so its sessions may be another user's */
    bool one_by_one; /* set by the handler: take no message while a job is unanswered */
    bool is_held;    /* must_wait() holds back the first message of `in` */
    uint64_t opened_ms, heard_ms;
    uint64_t message_ms;            /* when the incomplete message began */
    uint64_t moved_ms;              /* when the client was last seen to read output */
    size_t unread;                  /* the output that remained at that time */
    uint64_t written;               /* the bytes written before that time */
    size_t in_counted, out_counted; /* in the service's sums */
    size_t paused_len;     /* of a complete message that waits for its user's limits */
    uint64_t sent_counted; /* of out.written, in the metrics */
    struct address_member admission;
    struct conn_load load;
    uint32_t renewals;           /* among its jobs */
    size_t job_bytes;            /* of its jobs, as counted in jobs.bytes */
    uint64_t number;             /* from 1: its flow (core/scheduler/account_id.h) */
    struct access_principal who; /* authenticate.h */
    uint64_t
        checked_access_zxid; /* 1 + the rules' zxid when its admission was last checked */
    uint64_t doubted_ms;     /* when its key was found to be unknown; 0: it was not */
    bool was_doubted;
    /* Its watches were checked against all changes of permissions up to this zxid. */
    uint64_t reviewed_zxid;
    uint64_t
        watch_rules; /* the permissions_compilation() that allows all its watches, or 0 */
    struct user_load *watch_user; /* whose limit its watches count against; may be NULL */
    uint8_t address
        [CLIENT_ADDRESS_BYTES]; /* of the client, without its port; 0: on this machine */
    char name[64];              /* chosen by the client; usually program@host:pid */
    uint64_t parting_ms;        /* since when it is only drained; 0 = not parting */
    uv_shutdown_t *parting; /* NULL: its output is not flushed yet, or it is not parting */
    struct list queued, started, confirmed, answered; /* of jobs: J1 */
    uint64_t asked_count, answered_count;             /* totals */
    uint64_t last; /* the number of the job that ends it (job.ends); 0: none */
    uint32_t jobs, reads, writes; /* reads, writes: started and confirmed, not calls */
    uint32_t resuming;            /* the reads among them that resume watches */
    uint32_t calls;               /* started; they may wait for a long time */
    /* Counted separately, so that calls block no other request. */
    size_t call_bytes;
    uint32_t aheads;                     /* of its jobs: JOB_ASKED_AHEAD */
    bool feed_waits;                     /* for room in its output: watches.c */
    bool sends_pages;                    /* a snapshot is in progress: watches.c */
    uint64_t progress_ms, progress_zxid; /* of the last progress notification: watches.c */
    struct list sessions;                /* of struct attachment */
    struct list auxiliaries;             /* of struct attachment */
    uint32_t sessions_count, auxiliaries_count;
    struct lease_client leases; /* mirror_leases.h */
    max_align_t own[];          /* the handler's per-connection memory */
};

struct service {
    uv_loop_t *loop;
    const struct config *config; /* borrowed */
    struct driver *driver;       /* borrowed */
    bool stays_alone;            /* see bootstrap_forbids_members() */
    struct keyring *keyring; /* borrowed, and set before clients connect; NULL: no TLS */
    struct entrance entrances[ENTRANCES_MAX];
    struct protocol_listener protocol_listeners[ENTRANCES_MAX];
    uint32_t entrances_count; /* open */
    uv_timer_t sweep;
    /* In `conns`; the head of that list: no sweep is in progress. */
    struct list *sweep_next;
    struct work_source sweeping, reclaiming; /* the latter frees ended watches */
    size_t prefetch_bytes;                   /* job_prefetch.c */
    uint32_t page_prefetches;                /* watches.c */
    struct list dirties, deferred;           /* of outs; the latter's contain only events */
    void (*resume)(struct conn *c);          /* conn_resume() */
    void (*on_conn_close)(struct conn *c);   /* releases what higher modules hold for it */
    void (*before_reply)(struct conn *c);    /* watches_review() */
    uint64_t quarantine_log_ms; /* no rejection of a quarantined request is logged before */
    struct {
        uint64_t period_ends_ms, lines; /* the rate limit */
        uint64_t timeouts;              /* the leader's count, when it was last checked */
    } recall_log;                       /* mirror_leases.c */
    uint64_t keys_changed;              /* the last zxid that created or deleted a key */
    struct denials denials;
    struct user_shares user_shares;
    struct user_loads loads;
    struct audit_log audit_log;
    struct history_store *history; /* borrowed; NULL: this server keeps none */
    struct list history_reads;     /* history_reads.h */
    bool stopping;
    bool has_lost_acls; /* MARKER_LOST_ACLS exists */
    uint64_t installs;  /* of snapshots; each changes the state without transactions */
    bool installing;    /* a peer's snapshot is about to replace the state */
    struct list conns;
    uint32_t conns_count, conns_max;
    struct admission admission;
    uint64_t conns_ever;
    uint64_t started_ms;
    uint64_t now_us;             /* of this iteration; 0: not read yet */
    struct scheduler *scheduler; /* owned; the replica borrows it */
    uint64_t iteration;          /* of the loop, from 1 */
    bool has_begun;              /* the scheduler's stage, in this iteration */
    struct slice {               /* the current step of a connection: conn.h */
        struct conn *conn;       /* NULL: there is none */
        size_t unclocked_bytes;
        bool is_over, only_renewals;
    } slice;
    struct event_time { /* of this iteration: watches.c */
        uint64_t unclocked_steps;
        uint64_t clocked_us; /* the last reading within the transaction; 0: none */
        uint64_t spent_us;
        bool is_live; /* a transaction is being applied */
    } event_time;
    struct event_acls event_acls;
    size_t repeated_bytes; /* of the stored results that this iteration has sent again */
    bool is_repeating;     /* the transaction that is being applied returns such a result */
    struct meter meter;
    size_t in_bytes, out_bytes; /* incomplete input and unread output of all connections */
    struct attached attached;
    /* Pairs of session and zxid: attached here, but not yet announced to other servers. */
    struct buf announced;
    struct jobs jobs;
    struct hot_paths busy;
    struct slow_log slowest;
    struct feed feed;    /* its watches */
    struct buf page;     /* nodes of a snapshot: watches.h */
    struct buf chosen;   /* the events that one client may see */
    struct buf verdicts; /* visible_events.c */
    uint32_t page_nodes;
    struct handover handover;
    uint8_t *read_buffer;
    struct buf early; /* a response that is not due yet: replies.h */
};

/* Reads the clock once per loop iteration. Use it only for statistics. */
uint64_t service_now_us(struct service *s);

static inline uint64_t conn_spent_us(const struct conn *c)
{
    return c->work.spent_us + c->renewal.spent_us + c->feed.spent_us + c->flush.spent_us;
}

/* The connection may be able to continue, or is to be closed. Safe anywhere. */
static inline void conn_wake(struct conn *c)
{
    if (!c->closing) scheduler_wake(c->service->scheduler, &c->work);
}

#endif
