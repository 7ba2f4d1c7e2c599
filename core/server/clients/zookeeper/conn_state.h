/* conn_state.h -- the ZooKeeper handler's state for each connection and for the whole
 * server, and the header of every reply. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H

#include "core/jute/ops.h"
#include "core/sasl/sasl.h"
#include "core/server/clients/conn.h"
#include "core/tree/legacy_acls.h"

enum {
    /* After the length prefix: ZooKeeper's jute.maxbuffer. */
    ZK_MESSAGE_BYTES_MAX = 0xfffff,
    ZK_HEAD_BYTES = 8,                 /* of a request: xid and type */
    ZK_NAMES_MAX = LIMIT(20000, 1000), /* read in one loop iteration: about 50 ms */
    ZK_NAMES_BYTES_MAX = 32 << 20,     /* only long paths reach this first */
};

/* Internal request types, in addition to enum jute_op. */
enum zk_method {
    ZK_CONNECT = 1000,
    ZK_REFUSED,    /* job.node is the negated error code */
    ZK_UNTOLD,     /* closes the connection instead of sending an error */
    ZK_WRONG_PATH, /* a create with an invalid path; the error depends on its parent */
};

struct zk_times { /* request-to-reply times of sampled requests */
    uint64_t count, sum_ms, min_ms, max_ms, last_ms;
};

struct zk_conn {
    uint64_t session;
    uint64_t seq;         /* the session's highest sequence number: connect.h */
    uint64_t zxid;        /* the newest sent to the client; it must never decrease */
    bool tells_read_only; /* in the answer to its connect request */
    bool read_only;       /* read_only.h */
    bool spoke;           /* it sent a message since the last renewal */
    struct buf logins;    /* the identities that it has authenticated as: core/tree/acl.h */
    uint32_t ids_count;
    bool sends_identities; /* with every write from now on: writes.h */
    bool is_super;         /* may do everything */
    bool asked_sasl;       /* and was informed that SASL is not configured */
    struct sasl *login;    /* the SASL login in progress, or NULL */
    struct buf notes;      /* for replies to requests in flight: reply_context.h */
    /* Statistics for four_letter.h. One request at a time is timed. */
    uint64_t received, sent, since_ms, told_ms, timeout_ms;
    uint64_t timed, timed_ms; /* the number of that request, and when it came */
    int32_t last_type, last_xid;
    struct zk_times times;
    struct zk_count *count; /* descendant_count.h; or NULL */
    struct zk_ahead *ahead; /* large_listing.c: the read that it waits for */
    bool has_read;          /* that read has completed */
};

struct zk_sasl { /* sasl_login.h */
    struct sasl_users users;
    uint64_t reload_ms, file_log_ms, login_log_ms; /* the earliest time for the next one */
};

struct zk_config_node { /* ensemble.h */
    struct buf data;
    uint32_t number; /* of the membership that `data` describes */
    uint64_t zxid;   /* when this server saw it change; 0: it has not */
};

struct zk_all {
    uint64_t seed;         /* of the ids of watches */
    uint64_t refused_ms;   /* when a client without TLS was last logged */
    uint64_t ahead_ms;     /* when a client with a higher zxid was last logged */
    uint64_t anonymous_ms; /* the same for a client without a user */
    uint64_t received, sent;
    struct zk_times times;
    struct legacy_acls legacy_acls; /* of the applied state */
    uint64_t old_leader_ms; /* when a write that an old leader rejected was last logged */
    struct buf identities;  /* the result of zk_identities() */
    struct zk_sasl sasl;
    struct zk_config_node config_node;
    struct buf scratch;
    uint64_t limit_logged_ms; /* zk_log_limit() */
    struct list counts;       /* descendant_count.h */
    struct list listings;     /* large_listing.h */
    uint32_t listings_count;
};

static inline struct zk_conn *zk_conn_of(struct conn *c)
{
    return (struct zk_conn *) (void *) c->own;
}

/* Whether `other` is a client of this port, like c. */
static inline bool zk_is_of_port(const struct conn *c, const struct conn *other)
{
    return other->all == c->all && other->greeted && !other->closing;
}

/* Logs that the connection is closed because it exceeds a limit, which the protocol cannot
 * report to the client. At most one line a second. */
void zk_log_limit(struct conn *c, const char *why, uint64_t limit);

/* A request was read, and is numbered j->number. */
void zk_received(struct job *j, int32_t type);

/* Call begin, append the reply's body, and then call end. */
size_t zk_reply_begin(struct buf *out, const struct job *j, uint64_t zxid, int error);
void zk_reply_end(struct buf *out, size_t begun);
/* Appends a reply without a body. */
void zk_reply(struct buf *out, const struct job *j, uint64_t zxid, int error);
/* Maps a Tidelock error code to ZooKeeper's. 0 means: close the connection instead. */
int zk_error_of(int code);

#endif
