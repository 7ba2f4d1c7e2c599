/* conn_state.h -- the ZooKeeper handler's state for each connection and for the whole
 * server, and the header of every reply. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H

#include "core/jute/ops.h"
#include "core/sasl/sasl.h"
#include "core/server/clients/conn.h"
#include "core/tree/acl.h"

enum {
    /* The maximum message size without the length prefix. ZooKeeper calls it
     * jute.maxbuffer. */
    ZK_MESSAGE_BYTES_MAX = 0xfffff,
    ZK_HEAD_BYTES = 8, /* the xid and type of a request */
    /* The most names to read in one loop iteration, which takes about 50 ms. */
    ZK_NAMES_MAX = LIMIT(20000, 1000),
    /* The most bytes of names to read in one loop iteration. */
    ZK_NAMES_BYTES_MAX = 32 << 20,
};

/* Internal request types, in addition to enum jute_op. */
enum zk_method {
    ZK_CONNECT = 1000,
    ZK_REFUSED, /* a rejected request; job.node is the negated error code */
    ZK_UNTOLD,  /* closes the connection instead of sending an error */
    /* A create with an invalid path. Its error code depends on the parent node. */
    ZK_WRONG_PATH,
};

struct zk_times { /* request-to-reply times of sampled requests */
    uint64_t count, sum_ms, min_ms, max_ms, last_ms;
};

struct zk_conn {
    uint64_t session;
    uint64_t seq;  /* the session's highest sequence number (connect.h) */
    uint64_t zxid; /* the newest zxid sent to the client, which must never decrease */
    bool tells_read_only; /* the connect response includes the read-only flag */
    bool read_only;       /* the connection is in read-only mode (read_only.h) */
    bool spoke;           /* the client has sent a message since the last renewal */
    uint64_t looked_ms;   /* when a renewal was last considered */
    /* The input's length at the last sweep, if the same request was held then; else 0. */
    size_t held_len;
    struct buf logins; /* the client's authenticated identities (core/tree/acl.h) */
    uint32_t ids_count;
    bool is_super;      /* the client is the superuser */
    bool has_sasl_user; /* the client has completed a SASL login */
    bool asked_sasl;    /* the client tried SASL, which is not configured */
    struct sasl *login; /* the SASL login in progress, or NULL */
    struct buf notes;   /* the reply contexts of requests in flight (reply_context.h) */
    /* The number of bytes at the start of `notes` that were already consumed. */
    size_t notes_taken;
    /* Statistics for four_letter.h. One request at a time is timed. */
    uint64_t received, sent, since_ms, told_ms, timeout_ms;
    uint64_t timed, timed_ms; /* the timed request's number and arrival time */
    int32_t last_type, last_xid;
    struct zk_times times;
    /* The descendant count in progress (descendant_count.h), or NULL. */
    struct zk_count *count;
    /* The prefetch that the connection waits for (large_listing.c). */
    struct zk_ahead *ahead;
    bool has_read; /* A prefetch has just completed, so do not start another. */
};

struct zk_sasl { /* the server's SASL state (sasl_login.h) */
    struct sasl_users users;
    /* The earliest time for the next reload or log line. */
    uint64_t reload_ms, file_log_ms, login_log_ms, super_log_ms;
};

struct zk_config_node { /* the content of /zookeeper/config (ensemble.h) */
    struct buf data;
    uint32_t number; /* the number of the membership that `data` describes */
    /* The zxid at which this server saw the membership change, or 0 if it has seen no
     * change. */
    uint64_t zxid;
};

enum { ZK_WORDS = 12 };

struct zk_word_reply { /* the latest response to a four-letter command */
    struct buf text;
    uint64_t until_ms; /* it is reused before this time */
};

struct zk_all {
    uint64_t seed;       /* the seed of the hash that derives watch IDs */
    uint64_t refused_ms; /* when a client without TLS was last logged */
    /* Time of the last warning about a client whose zxid was ahead of this server's. */
    uint64_t ahead_ms;
    uint64_t anonymous_ms; /* when a client without a user was last logged */
    uint64_t received, sent;
    struct zk_times times;
    struct buf identities; /* the result of zk_identities() */
    struct zk_sasl sasl;
    struct zk_config_node config_node;
    struct buf scratch;
    uint64_t limit_logged_ms; /* when zk_log_limit() last logged a line */
    struct list counts;       /* the counts in progress (descendant_count.h) */
    struct list listings;     /* the current listings (large_listing.h) */
    uint32_t listings_count;
    struct zk_word_reply replies[ZK_WORDS];
};

static inline struct zk_conn *zk_conn_of(struct conn *c)
{
    return (struct zk_conn *) (void *) c->own;
}

/* True if `other` is an established connection on the same port as `c`. */
static inline bool zk_is_of_port(const struct conn *c, const struct conn *other)
{
    return other->all == c->all && other->greeted && !other->closing;
}

/* Logs which limit the connection exceeds, because the protocol cannot
 * tell the client. It logs at most one line per second. */
void zk_log_limit(struct conn *c, const char *why, uint64_t limit);

/* Counts the received request j->number. */
void zk_received(struct job *j, int32_t type);

/* Call zk_reply_begin(), append the reply's body, and then call zk_reply_end(). */
size_t zk_reply_begin(struct buf *out, const struct job *j, uint64_t zxid, int error);
void zk_reply_end(struct buf *out, size_t begun);
/* Appends a reply without a body. */
void zk_reply(struct buf *out, const struct job *j, uint64_t zxid, int error);
/* Answers a ping that has no job. */
void zk_reply_to_ping(struct conn *c);
/* Maps a Tidelock error code to a ZooKeeper error code. Returns 0 if the connection must be
 * closed instead. */
int zk_error_of(int code);

#endif
