/* service_state.h -- the data that all modules of this directory share: limits, connections
 * and the service. It depends on none of the modules that operate on it. README.md gives
 * their order. */
#ifndef CORE_SERVER_CLIENTS_SERVICE_STATE_H
#define CORE_SERVER_CLIENTS_SERVICE_STATE_H

#include "core/access/denials.h"
#include "core/access/principal.h"
#include "core/access/user_shares.h"
#include "core/machine/mirror_holders.h"
#include "core/server/clients/address_table.h"
#include "core/server/clients/hot_paths.h"
#include "core/server/clients/job.h"
#include "core/server/clients/open_queue.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/share.h"
#include "core/server/loop/driver.h"
#include "core/server/net/out_queue.h"
#include "core/server/net/read_budget.h"
#include "core/server/net/tls_accept.h"
#include "core/server/setup/audit_files.h"
#include "core/watch/feed.h"

enum {
    SERVICE_READ_BYTES = 256 << 10,
    SERVICE_READ_LITTLE_BYTES = 16 << 10, /* from a user who is at a limit */
    CONNS_ADMIN_MORE = 64,                /* beyond all others, for administrators */
    CONNS_ADDRESS_PERCENT = 75,           /* of all connections, for one address */
    CONNS_PENDING_PERCENT = 25,   /* ... for those that have not authenticated yet, */
    CONNS_PENDING_MIN = 64,       /* and this many even on a full server */
    CONNS_PENDING_MAX = 2500,     /* each may hold the buffers of a TLS handshake */
    CONNS_KEEPING_BUFFERS = 1000, /* with more, buffers are freed after each write */
    SERVICE_IN_MAX = 64 << 20,    /* incomplete messages of all connections */
    SERVICE_OUT_MAX = 256 << 20,  /* unread output of all connections */
    SERVICE_BULK_MAX = SERVICE_OUT_MAX / 8,       /* then snapshots wait for a late flush */
    SERVICE_EVENTS_MAX = SERVICE_OUT_MAX / 4 * 3, /* unread output: then watches lag */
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

/* The time for each kind of per-connection work in one loop iteration. Together they stay
 * below the default heartbeat interval, however many clients are connected. */
enum {
    BUDGET_ACCEPTS_US = 2000, /* for each listener */
    BUDGET_READS_US = 10000,
    BUDGET_RESPONSES_US = 10000,
    BUDGET_NOTIFICATIONS_US = 3000,
    BUDGET_SWEEP_US = 1000,
    BUDGET_LATE_US = 20000, /* in addition, after a long iteration */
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
    uint32_t events_began_cpu_ms;   /* at the iteration's first event */
    size_t queued_max;              /* of the output, while events are encoded */
    uint64_t steps_max;             /* likewise */
    struct event_pool common;       /* of the connections that have no limited user */
    struct share visits, evictions; /* meter_may_visit() */
    struct share reviews;   /* CPU milliseconds for checking watches against new rules */
    struct share feed;      /* likewise, for replays and snapshots */
    struct share input_cpu; /* as in struct user_load, of the connections without a user */
    struct share answers_cpu; /* the milliseconds that all reads took */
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

enum load_pause {
    PAUSE_REQUESTS,
    PAUSE_REQUEST_BYTES,
    PAUSE_OUTPUT,
    PAUSE_RATE,
    PAUSE_WORK,
    PAUSE_BULK,
    PAUSE_REPLAY,
    PAUSE_REPORTS,    /* those of all users have had their time in this iteration */
    PAUSE_SLOW_READS, /* likewise */
    PAUSES
};

struct user_load {
    /* SHARE_WAITING_CALLS and SHARE_WAITING_BYTES count all calls in flight here, because
     * only the leader knows which of them wait. */
    struct user_usage usage;
    uint64_t account_id;        /* of the scheduler */
    struct share turn;          /* its work in the current loop iteration */
    struct share overdraft;     /* the messages that were taken although `turn` was spent */
    struct share input_cpu;     /* the milliseconds that its messages took */
    struct share answers_cpu;   /* likewise, its reads */
    struct share early_reads;   /* those that passed the read budget */
    struct share extra_reads;   /* the larger ones after those */
    struct user_pace bulk_pace; /* load_charge_bulk() */
    struct user_pace replay_pace;
    uint64_t resumed_turn;  /* service.c */
    uint64_t replayed_zxid; /* the newest one */
    struct out_lanes lanes;
    struct event_pool events;
    struct user_turns pages, opens; /* of its snapshots, and its new sessions */
    uint64_t input_bytes;           /* received, and not yet taken as messages */
    uint64_t renewals;              /* among its requests in flight */
    uint64_t many_records_until_ms; /* its TLS records were lately very small */
    uint64_t slow_reader_until_ms;  /* one of its reads was lately slow */
    uint64_t rate_credit;           /* in thousandths of a request */
    uint64_t rate_ms;               /* when the credit was last raised */
    struct list paused[PAUSES];
    struct list member; /* of user_loads.pausing */
    size_t value_bytes; /* of the shared values of its events (msgpack/event_values.h) */
};

struct user_loads {
    struct user_ledger ledger; /* of struct user_load */
    struct list pausing;       /* users that may have paused connections */
    /* The CPU milliseconds of reports, by `is_resuming`. New ones come first in an iteration, and
     * would leave no time for paused ones. */
    struct share reports[2];
    bool is_resuming;
    struct share resuming_cpu;     /* milliseconds, for all paused users */
    struct share reads_cpu[2];     /* milliseconds, of small and of large reads */
    struct share slow_reads_cpu;   /* milliseconds, of answering slow read requests */
    uint64_t slow_readers_wait_ms; /* until then */
    struct share extra_readers;    /* the users who have asked for extra reads */
    struct share login_reads;      /* the early reads of new connections */
    struct share admin_reads;      /* like `extra_reads`, for all administrators */
    struct table orphans;          /* by tag */
    struct list orphans_all;
    uint64_t resumed_turn; /* as in struct user_load, for connections without a user */
    uint64_t orphan_bytes;
    uint64_t output_bytes; /* of all users */
    size_t value_bytes;    /* as in struct user_load, for connections without a user */
    uint64_t now_ms;       /* of this iteration, by the replica's clock */
    uint64_t writers[2];   /* the last two keys that wrote in this iteration; 0: none */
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
    uint8_t login_reads;
    bool defers_report;    /* the first message of its input waits: load_may_report() */
    uint64_t large_ticket; /* share_large_must_wait() */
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
    struct time_budget accepts;
    bool paused; /* libuv holds a connection for us, and accepts no more until we take it */
};

struct conn {
    struct service *service;
    const struct client_protocol *wire;
    struct protocol_listener *protocol_listener;
    void *all;                  /* as in its protocol_listener */
    struct list member;         /* of service->conns */
    struct list wake;           /* of service->wakes: it may be able to continue */
    struct open_waiter opening; /* of service->opens */
    union {                     /* a TCP connection or a Unix socket's */
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct out out;
    struct tls_accept tls_accept; /* detects TLS and decrypts the input */
    struct buf in;
    uint64_t skips; /* bytes of future input to discard */
    bool greeted, reading, shaking, doomed, ending, closing;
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
    uint64_t read_round;   /* read_budget.h */
    struct share share, event_share;
    struct address_member admission;
    struct conn_load load;
    uint32_t renewals;           /* among its jobs */
    size_t job_bytes;            /* of its jobs, as counted in jobs.bytes */
    uint64_t number;             /* from 1: its flow (core/replica/fair.h) */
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
    uint64_t work;              /* in total, in units of share.h */
    uint64_t parting_ms;        /* since when it is only drained; 0 = not parting */
    uv_shutdown_t *parting; /* NULL: its output is not flushed yet, or it is not parting */
    struct list queued, started, confirmed, answered; /* of jobs: J1 */
    struct list queries;                              /* those in query_queue.h */
    uint64_t asked_count, answered_count;             /* totals */
    uint64_t last; /* the number of the job that ends it (job.ends); 0: none */
    uint32_t jobs, reads, writes; /* reads, writes: started and confirmed, not calls */
    uint32_t calls;               /* started; they may wait for a long time */
    /* Counted separately, so that calls block no other request. */
    size_t call_bytes;
    uint32_t aheads;                     /* of its jobs: JOB_ASKED_AHEAD */
    bool feed_waits;                     /* for room in its output: watches.c */
    bool sends_pages;                    /* a snapshot is in progress: watches.c */
    uint64_t page_turn;                  /* the iteration of its latest page */
    size_t event_bytes;                  /* of events in `out`, at most */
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
    struct keyring *keyring; /* borrowed, and set before clients connect; NULL: no TLS */
    struct entrance entrances[ENTRANCES_MAX];
    struct protocol_listener protocol_listeners[ENTRANCES_MAX];
    uint32_t entrances_count; /* open */
    uv_timer_t sweep;
    /* In `conns`; the head of that list: no sweep is in progress. */
    struct list *sweep_next;
    uint64_t swept_ms;    /* when the sweep last continued */
    uint64_t deferred_ms; /* of the last flush, if it left deferred output; else 0 */
    uv_idle_t backlog;    /* keeps the loop awake while work waits for a budget */
    struct read_budget reads;
    size_t prefetch_bytes;    /* job_prefetch.c */
    uint32_t page_prefetches; /* watches.c */
    struct open_queue opens;
    struct out_queue dirties, deferred; /* the latter's outs contain only notifications */
    void (*on_conn_close)(struct conn *c); /* releases what higher modules hold for it */
    void (*before_reply)(struct conn *c);  /* watches_review() */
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
    bool stopping;
    bool has_lost_acls; /* MARKER_LOST_ACLS exists */
    uint64_t installs;  /* of snapshots; each changes the state without transactions */
    bool installing;    /* a peer's snapshot is about to replace the state */
    struct list conns, wakes;
    uint32_t conns_count, conns_max;
    struct admission admission;
    uint64_t conns_ever;
    uint64_t started_ms;
    uint64_t now_us;             /* of this iteration; 0: not read yet */
    struct scheduler *scheduler; /* owned; the replica borrows it */
    struct shares shares;
    struct meter meter;
    struct pulse pulse;
    bool is_flush_behind;       /* the last iteration had no time to flush all responses */
    size_t in_bytes, out_bytes; /* incomplete input and unread output of all connections */
    struct list queries;        /* deferred jobs: query_queue.h */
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

/* To be looked at in this turn: it may go on, or is to be closed. Safe anywhere. */
static inline void conn_wake(struct conn *c)
{
    if (!c->closing && list_empty(&c->wake)) list_push(&c->service->wakes, &c->wake);
}

#endif
