/* service_state.h -- the data that all modules of this directory share: limits, connections
 * and the service. It depends on none of the modules that operate on it. README.md gives
 * their order. */
#ifndef CORE_SERVER_CLIENTS_SERVICE_STATE_H
#define CORE_SERVER_CLIENTS_SERVICE_STATE_H

#include "core/access/denials.h"
#include "core/access/principal.h"
#include "core/access/user_shares.h"
#include "core/server/clients/hot_paths.h"
#include "core/server/clients/job.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/share.h"
#include "core/server/loop/driver.h"
#include "core/server/net/tls_accept.h"
#include "core/server/setup/audit_files.h"
#include "core/watch/feed.h"

enum {
    SERVICE_READ_BYTES = 256 << 10,
    SERVICE_READ_LITTLE_BYTES = 16 << 10, /* from a user who is at a limit */
    CONNS_MAX = 10000,
    CONNS_FILES_KEPT =
        1024, /* descriptors for the log, the state and peers; or half of all */
    CONNS_ADMIN_MORE = 64,       /* beyond all others, for administrators */
    CONNS_ADDRESS_PERCENT = 75,  /* of all connections, for one address */
    CONNS_PENDING_PERCENT = 25,  /* ... for those that have not authenticated yet, */
    CONNS_PENDING_MIN = 64,      /* and this many even on a full server */
    SERVICE_IN_MAX = 64 << 20,   /* messages that are not whole yet, of all connections */
    SERVICE_OUT_MAX = 256 << 20, /* unread output of all connections */
    CONN_JOBS_MAX = LIMIT(4096, 64),     /* asked and not answered: then stop reading */
    CONN_OUT_AIM = LIMIT(1 << 20, 4096), /* unread output: then stop reading */
    CONN_OUT_MAX = 64 << 20,             /* unread output: then close */
    CONN_SESSIONS_MAX = LIMIT(1024, 8),
    CONN_HELLO_MS = 10000,   /* from connecting to being greeted */
    CONN_SILENT_MS = 30000,  /* within a message */
    CONN_MESSAGE_MS = 60000, /* from its first byte to its last, while it is read */
    CONN_UNREAD_MS = 60000,  /* output of which nothing is read */
    CONN_RESTS_MS = 5000,    /* silence, until what only a busy one needs is given back */
    CONN_PARTING_MS = 3000,  /* for the client to notice that we have said our last */
};

struct pending_address;

/* --- owned by admission.h --- */

struct admission {
    struct table by_address; /* of struct pending_address */
    struct list addresses;
    uint32_t pending, admitted;
    uint64_t evictions;
    uint64_t rejected_ms, evicted_ms;          /* of the latest one; 0: never */
    uint64_t rejected_log_ms, evicted_log_ms;  /* of the latest log line */
    char why[sizeof "busy: " + SHARE_WHY_MAX]; /* of the latest rejection */
};

struct conn_admission {
    struct pending_address *pending; /* NULL: it is not pending */
    struct list by_address;
    bool admitted;
};

/* --- owned by attached.h --- */

struct attached {
    struct table sessions;
};

/* --- owned by audit_log.h --- */

struct audit_log {
    struct audit_files *files; /* NULL: there is no audit */
    bool writes;               /* every transaction */
    bool behind;               /* it goes on out of the log */
    uint64_t zxid;             /* the newest that was looked at */
    uint64_t safe;             /* ... when lines were handed over last */
    uint64_t told;             /* the newest that a line names */
    uint64_t marked_ms, swept_ms;
    bool lost;      /* lines of logins and refusals, which nobody can make anew */
    struct buf due; /* transactions of this turn: zxid and txn, each */
    struct buf lines;
};

/* --- owned by handover.h --- */

struct handover {
    uint64_t tag; /* of the job that asks for it; 0: nobody does */
    uint64_t until_ms;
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
    uint64_t queued_us; /* of it: before the server took it up */
    const char *method; /* static */
    int code;
    uint32_t leaders; /* how often the leader changed meanwhile, */
    uint32_t stalls;  /* and turns of the loop that took too long */
    uint32_t disk_us; /* what the log needed to reach the disk, at its end */
    char address[64];
    char name[64];
    uint32_t about_len;
    uint8_t about[JOB_ABOUT_BYTES];
};

struct slow_log {
    struct slow_request others[SLOW_LOG_SLOTS], calls[SLOW_LOG_SLOTS];
};

/* --- owned by user_load.h --- */

enum load_pause {
    PAUSE_REQUESTS,
    PAUSE_REQUEST_BYTES,
    PAUSE_OUTPUT,
    PAUSE_RATE,
    PAUSE_WORK,
    PAUSES
};

struct user_load {
    /* SHARE_WAITING_CALLS and SHARE_WAITING_BYTES count all calls in flight here, because
     * only the leader knows which of them wait. */
    struct user_usage usage;
    struct share turn;    /* its work in the current turn */
    uint64_t input_bytes; /* received, and not yet taken as messages */
    uint64_t rate_credit; /* in thousandths of a request */
    uint64_t rate_ms;     /* when the credit was last raised */
    struct list paused[PAUSES];
    struct list member; /* of user_loads.pausing */
};

struct user_loads {
    struct user_ledger ledger; /* of struct user_load */
    struct list pausing;       /* users that may have paused connections */
    struct table orphans;      /* by tag */
    struct list orphans_all;
    uint64_t orphan_bytes;
    uint64_t now_ms;     /* of this turn, by the replica's clock */
    uint64_t writers[2]; /* the last two keys that wrote in this turn; 0: none */
    uint64_t logged_hits[SHARE_KINDS], logged_ms[SHARE_KINDS];
};

struct conn_load {
    struct user_load *user; /* NULL: no limits */
    struct load_charge {
        uint64_t connections, requests, request_bytes, calls, call_bytes;
        uint64_t input_bytes, output_bytes;
    } charged;
    struct load_paused {
        struct list link;
        struct conn *conn; /* NULL: it is not paused */
    } paused[PAUSES];
};

/* --- connections and the service --- */

enum { ENTRANCES_MAX = 8 };

struct protocol_listener {              /* a wire that is spoken here */
    const struct client_protocol *wire; /* NULL: free */
    void *all;                          /* the wire's own memory at this server */
    uint64_t *answers; /* how many, by method and code: protocol_listener_responses() */
};

enum { CODES_MAX = 128 }; /* of core/base/errors.h, without their sign */

static inline uint64_t *
protocol_listener_responses(const struct protocol_listener *protocol_listener,
                            uint32_t method, int code)
{
    return &protocol_listener->answers[method * CODES_MAX + (uint32_t) -code];
}

struct entrance { /* a listener, and what those speak who come by it */
    union {
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct service *service;
    const struct protocol_listener *protocol_listener;
};

struct conn {
    struct service *service;
    const struct client_protocol *wire;
    const struct protocol_listener *protocol_listener;
    void *all;          /* as in its speech */
    struct list member; /* of service->conns */
    struct list wake;   /* of service->wakes: something may go on */
    union {             /* a TCP connection or a Unix socket's */
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    };
    struct out out;
    struct tls_accept tls_accept; /* what was received, as it was meant */
    struct buf in;
    uint64_t skips; /* bytes still to come that nobody reads */
    bool greeted, reading, shaking, doomed, ending, closing;
    bool one_by_one; /* its wire has it: no message is taken while a job is not answered */
    uint64_t opened_ms, heard_ms;
    uint64_t message_ms; /* when the message began that is not whole yet */
    uint64_t moved_ms;   /* when something of the output was last seen to be read */
    size_t unread;       /* what was left of it then, */
    uint64_t written;    /* and how much was written before */
    size_t in_counted, out_counted; /* in the service's sums */
    struct share share;
    struct conn_admission admission;
    struct conn_load load;
    size_t job_bytes;            /* of its jobs, as jobs.bytes has them */
    uint64_t number;             /* from 1: its flow (core/replica/fair.h) */
    struct access_principal who; /* authenticate.h, */
    uint64_t doubted_ms;         /* since when its key is in doubt; 0: it is not */
    bool was_doubted;
    uint64_t reviewed_zxid; /* of the rights by which its watches were judged last */
    uint8_t address[16];    /* of the client, without its port; 0: on this machine */
    char name[64];          /* as it calls itself; mostly program@host:pid */
    uint64_t work;          /* of all time, in units of share.h */
    uint64_t parting_ms;    /* since when it is only drained; 0 = not parting */
    uv_shutdown_t parting;
    struct list queued, started, confirmed, answered; /* of jobs: J1 */
    uint64_t asked_count, answered_count;             /* of all time */
    uint64_t last; /* the number of the job that ends it (job.ends); 0: none */
    uint32_t jobs, reads, writes; /* reads, writes: started and confirmed, not calls */
    uint32_t calls;               /* started; they may wait long, */
    size_t call_bytes;            /* so what they hold stops nothing else */
    uint32_t aheads;              /* of its jobs: JOB_ASKED_AHEAD */
    size_t event_bytes;           /* of events in `out`, at most */
    uint64_t progress_ms, progress_zxid; /* of the last mark: watches.c */
    struct list sessions;                /* of struct attachment */
    uint32_t sessions_count;
    max_align_t own[]; /* the wire's memory */
};

struct service {
    uv_loop_t *loop;
    const struct config *config; /* borrowed */
    struct driver *driver;       /* borrowed */
    struct keyring *keyring; /* borrowed, set before anybody comes; NULL: there is no TLS */
    struct entrance entrances[ENTRANCES_MAX];
    struct protocol_listener protocol_listeners[ENTRANCES_MAX];
    uint32_t entrances_count; /* open */
    uv_timer_t sweep;
    void (*on_conn_close)(struct conn *c); /* releases what higher modules hold for it */
    uint64_t quarantine_log_ms; /* no rejection of a quarantined request is logged before */
    bool names_travel;          /* with requests: authenticate.h */
    uint64_t keys_changed;      /* the zxid at which keys were made or deleted last */
    struct denials denials;
    struct user_shares user_shares;
    struct user_loads loads;
    struct audit_log audit_log;
    bool stopping;
    bool installing; /* its state is about to be replaced by a peer's */
    struct list conns, wakes, dirties;
    uint32_t conns_count, conns_max;
    struct admission admission;
    uint64_t conns_ever;
    uint64_t started_ms;
    uint64_t now_us; /* of this turn; 0: nobody has asked for it yet */
    struct shares shares;
    size_t in_bytes, out_bytes; /* of all connections: not whole yet, unread */
    struct list queries;        /* jobs put off: query_queue.h */
    struct attached attached;
    struct buf
        announced; /* session, zxid, ...: attached here, and not told to others yet */
    struct jobs jobs;
    struct hot_paths busy;
    struct slow_log slowest;
    struct feed feed;  /* its watches */
    struct buf page;   /* nodes of a snapshot: watches.h */
    struct buf chosen; /* of events: what one client may be told */
    uint32_t page_nodes;
    struct handover handover;
    uint8_t *read_buffer;
    struct buf early; /* an answer whose turn has not come: replies.h */
};

/* Read once a turn: for what is only counted. */
uint64_t service_now_us(struct service *s);

#endif
