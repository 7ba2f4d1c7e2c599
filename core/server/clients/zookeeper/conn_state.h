/* conn_state.h -- the ZooKeeper handler's state for each connection and for the whole
 * server, and the header of every reply. */
#ifndef CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H
#define CORE_SERVER_CLIENTS_ZOOKEEPER_CONN_STATE_H

#include "core/base/table.h"
#include "core/jute/ops.h"
#include "core/server/clients/conn.h"

enum {
    ZK_MESSAGE_BYTES_MAX = 0xfffff, /* behind its length: ZooKeeper's jute.maxbuffer */
    ZK_HEAD_BYTES = 8,              /* of a request: xid and type */
    ZK_TIMEOUT_MIN_MS = 4000,
    ZK_TIMEOUT_MAX_MS = 40000,
    ZK_NAMES_MAX = LIMIT(20000, 1000), /* that are read in one turn: near 50 ms */
};

/* Types of our own, beside those of enum jute_op. */
enum zk_method {
    ZK_CONNECT = 1000,
    ZK_REFUSED,    /* job.node: with this code, negated */
    ZK_UNTOLD,     /* in place of an error: the connection ends instead */
    ZK_WRONG_PATH, /* a create's, which its parent decides about */
    ZK_FOUNDING, /* of what this port needs in the tree: nobody asked, and nobody is told */
};

struct zk_times { /* from a request's arrival to its reply, of some requests */
    uint64_t count, sum_ms, min_ms, max_ms, last_ms;
};

struct zk_conn {
    uint64_t session;
    uint64_t seq;         /* of the session's newest request that has one: writes.h */
    uint64_t zxid;        /* the newest that the client was told; it must not fall */
    bool tells_read_only; /* in the answer to its connect request */
    bool spoke;           /* since its session was renewed last */
    struct buf digests;   /* whom it authenticated as: names with hashes, buf_put_bytes() */
    uint32_t ids_count;
    bool is_super;    /* may do everything */
    bool asked_sasl;  /* and was told that there is none */
    struct buf notes; /* what an answer needs of a request under way: reply_context.h */
    /* For who looks after it: four_letter.h. One request at a time is timed. */
    uint64_t received, sent, since_ms, told_ms, timeout_ms;
    uint64_t timed, timed_ms; /* the number of that request, and when it came */
    int32_t last_type, last_xid;
    struct zk_times times;
    struct zk_ahead *ahead; /* large_listing.c: what it waits for, */
    bool has_read;          /* ... and that it has come */
};

struct zk_acl_store { /* acl_store.h */
    uint64_t seed;
    struct table by_czxid, by_path;
    struct list all;
    uint64_t count;
    uint64_t read, number; /* how many were ever made, and the next name, when it looked */
    bool are_some;
    uint64_t mark;        /* czxid of the node that changes with them; 0: there is none */
    uint64_t looked_zxid; /* when it looked for that */
};

struct zk_all {
    uint64_t seed;       /* of the ids of watches */
    uint64_t refused_ms; /* when a line about one without TLS was written last */
    uint64_t swept_ms;   /* when the sessions were looked after last */
    uint64_t received, sent;
    struct zk_times times;
    struct zk_acl_store lists;
    struct buf scratch;
    struct list listings; /* large_listing.h */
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

/* The lists as of now; NULL: there are none. */
struct zk_acl_store *zk_acl_store_now(struct conn *c);

/* A request was read, and is numbered j->number. */
void zk_received(struct job *j, int32_t type);

/* A reply is begun, gets its body, and is ended. */
size_t zk_reply_begin(struct buf *out, const struct job *j, uint64_t zxid, int error);
void zk_reply_end(struct buf *out, size_t begun);
/* One without a body. */
void zk_reply(struct buf *out, const struct job *j, uint64_t zxid, int error);
/* What the client hears of one of our codes; 0: nothing but the end of its connection. */
int zk_error_of(int code);

#endif
