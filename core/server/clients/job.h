/* job.h -- one request of a client, from its arrival to its answer, and the table of all.
 *
 * A job's tag is what the replica knows it by: its place in the table and how often that
 * place was used, so that a late answer for a job that is gone finds nobody.
 *
 * Invariants: J1 a job is in exactly one list of its connection: queued (may not start
 * yet), started (the replica has it), confirmed (a read that waits for room in the output),
 * or answered (before others whose answers come first: replies.h). J2 never more
 * than PENDING_COUNT_MAX jobs, nor, one message aside, PENDING_BYTES_MAX bytes in their
 * bodies. */
#ifndef CORE_SERVER_CLIENTS_JOB_H
#define CORE_SERVER_CLIENTS_JOB_H

#include "core/access/key.h"
#include "core/base/limits.h"
#include "core/base/bytes.h"
#include "core/base/list.h"

enum job_class {
    JOB_LOCAL = 1, /* a read at consistency "any": this server's state, at once */
    JOB_READ,      /* strong: the replica confirms it; or of a level that may spare that */
    JOB_LOCAL_LEVEL, /* was a READ, and what is here is new enough for its level */
    JOB_WRITE,
    JOB_CALL, /* a write that may wait for others, so nothing waits for it */
};

/* What it means beside its answer. */
enum job_kind {
    JOB_PLAIN = 0,
    JOB_OPENS, /* a session, which is its connection's then */
    JOB_ATTACHES,
    JOB_RENEWS,
    JOB_CLOSES,
    JOB_WATCHES, /* watches.h */
    JOB_WATCHES_MANY,
    JOB_UNWATCHES,  /* undoes a watch before it */
    JOB_QUERIES,    /* job_query.h */
    JOB_WALKS,      /* reads many nodes: client_protocol.touch */
    JOB_HANDS_OVER, /* handover.h */
    JOB_LEASES,     /* mirror_leases.h */
};

/* What lets a READ be answered without asking for it to be confirmed. */
enum job_level { JOB_LEVEL_STRONG = 0, JOB_LEVEL_SESSION, JOB_LEVEL_BOUNDED };

/* Whether threads read what it will read, before it does. */
enum job_ahead { JOB_NOT_AHEAD = 0, JOB_ASKED_AHEAD, JOB_READ_AHEAD };

enum { JOB_ABOUT_BYTES = 96 };

struct conn;

struct job {
    uint64_t tag;
    struct conn *conn;
    struct list member;
    enum job_class class;
    enum job_kind kind;
    enum job_level level;     /* READ */
    uint32_t id;              /* by which its client knows it, and */
    uint32_t method;          /* what it asked for: the wire's own words */
    uint64_t number;          /* of its connection's requests, from 1 */
    uint64_t flow;            /* WRITE, CALL: of the principal that its body names */
    uint64_t came_us;         /* as service_now_us() has it, */
    uint64_t started_us;      /* and when the replica got it; 0: it did not */
    uint32_t leaders, stalls; /* as counted when it came: slow_log.h */
    int code;                 /* of its answer */
    bool express; /* waits for no turn: it keeps sessions alive, or administers the service
                   */
    bool is_heartbeat;   /* its client leaves if it waits: no limit of its user delays it */
    bool resumes;        /* its watches first replay the events that they have missed */
    bool auxiliary;      /* ATTACHES: the session stays on its connection (attached.h) */
    bool awaits_confirmation; /* the replica holds its read */
    bool unfinished;     /* set by the wire: read again in a later iteration, with */
    uint32_t items_done; /* this many items of its request done */
    uint64_t session;    /* must be attached on the connection; 0 = none */
    uint64_t at_least;   /* SESSION: this zxid must be applied */
    uint64_t snapshot;   /* of the listing that it continues (listing_pages.h); 0 = none */
    uint64_t lag_ms_max; /* BOUNDED: the state must be no older */
    uint64_t age_ms;     /* LOCAL: how long the server has been without a leader */
    bool ends; /* its answer is the last that the connection hears: the wire says so */
    bool
        abandons; /* WRITE, CALL: it only uses up its seq (core/resolver/txn/rejected_request.h) */
    bool wants_snapshot;  /* of its listing, if another page follows (listing_pages.h) */
    bool explains;        /* QUERIES: what a call would do */
    uint64_t renew;       /* READ: the session that it renews; 0 = none */
    enum job_ahead ahead; /* job_prefetch.h */
    struct state_ahead *prefetch; /* while it is JOB_ASKED_AHEAD */
    uint32_t tries;       /* that gave way, or were unfinished */
    uint32_t guards;      /* how many wants before the request's own are its guards */
    uint64_t timeout_ms;  /* OPENS; of the session, when ATTACHES or RENEWS is answered: */
    uint64_t last;        /* ... and its highest seq resolved */
    uint32_t node;        /* HANDS_OVER: to that one; 0: any */
    uint8_t secret[SESSION_SECRET_BYTES]; /* OPENS, ATTACHES */
    uint8_t drawn[KEY_SECRET_BYTES];      /* of a new user's key; 0: of none */
    struct early_error *refusal;          /* early_error.h; mostly NULL */
    uint32_t reply_bytes; /* of a response that the body's size does not bound; held too */
    size_t held; /* of the body, here or at the replica, as jobs.bytes counts it */
    struct buf
        body; /* WRITE, CALL: request.h; else job_builders.h, or the wire's; at last its answer */
    uint32_t about_len;
    uint8_t about[JOB_ABOUT_BYTES]; /* the path or function that it names first, cut */
};

/* An abandoned call does not wait, so it counts among the ordinary requests in flight. */
static inline bool job_counts_as_call(const struct job *j)
{
    return j->class == JOB_CALL && !j->abandons;
}

struct jobs {
    struct job **chunks;
    uint32_t places; /* in all chunks */
    uint32_t count;
    size_t bytes; /* in bodies, here and at the replica */
    struct list spare;
    struct buf warm; /* an empty buffer that the processor's cache probably still holds */
};

void jobs_init(struct jobs *t);
void jobs_fini(struct jobs *t); /* every job was ended */

/* NULL: the table is full. The body is empty, the member unlinked. */
struct job *job_new(struct jobs *t, struct conn *conn);
void job_free(struct jobs *t, struct job *j);
void job_keep_body(struct jobs *t, struct job *j); /* counts it; once */
void job_drop_body(struct job *j); /* it lies at the replica now, and counts on */
/* The same, and the next new job gets the buffer. Pipelined writes then share one buffer. */
void job_pass_body(struct jobs *t, struct job *j);
struct job *job_find(struct jobs *t, uint64_t tag); /* NULL: gone */

#endif
