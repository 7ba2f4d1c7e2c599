/* request.h -- what a client asks that goes through the log, as the server that holds its
 * connection keeps it until it is answered and as followers forward it.
 *
 * Bytes (LEB128 unless said otherwise; `bytes` = length + 1 and content, 0 = null):
 *     version u8 | kind u8 | (version 3: by) | session seq ack | by kind:
 *     version: 2; from level 2 on 3, when somebody has a name. (1 had fewer wants.)
 *     WRITE          flags u8 (1: single; 2: fenced, from level 3 on) | (fenced: session
 *                    epoch) | count | count wants
 *     CALL           recipe bytes | function bytes | args bytes | timeout_ms (0 = none)
 *                    | count | count wants, guards only
 *     CANCEL         seq of the waiting call; seq itself is 0
 *     SESSION_OPEN   timeout_ms | secret bytes (drawn by the server, never by a client)
 *     SESSION_CLOSE  nothing more; seq may be 0, and then ack may be REQUEST_CLOSE_FORCED
 *     MEMBER         action u8 | id | kind u8 | incarnation u64 | peer bytes | client bytes;
 *                    in no session
 *     LEVEL          level | founding u64; in no session
 *     USER           action u8 | name bytes | number | admin u8 | hash bytes | cert bytes
 *                    | note bytes | ttl_ms; from level 2 on
 *     ACK            through | exceptions bytes (core/session/session.h); seq is 0
 *     want           kind u8 | path bytes | by kind: CHECK version+1 | CHECK_ABSENT | GUARD
 *                    token | CREATE flags data | SET version+1 data | DELETE version+1
 *                    (version -1 = any, so 0 stands for any) | ALIVE id | GET | STAT | TOUCH
 *                    | CREATE_AS flags ttl_ms linger_ms data | DELETE_TREE partly u8
 *                    | COPY to bytes | QUOTA nodes_max bytes_max | SEQUENCE next
 *                    | ZOOKEEPER session identities | SET_ACL aversion+1 acl | GET_ACL
 *                    | RESTORE aversion+1 acl history (core/tree/op.h)
 *                    ALIVE and ZOOKEEPER have no path. If the flags of CREATE_AS include 256, an
 *                    ACL follows the data. PUT is encoded as a CREATE_AS: see request.c.
 * Pure. */
#ifndef CORE_MACHINE_REQUEST_H
#define CORE_MACHINE_REQUEST_H

#include "core/access/key.h"
#include "core/base/bytes.h"
#include "core/machine/format_version.h"
#include "core/machine/roster.h"
#include "core/tree/node.h"

enum request_kind {
    REQUEST_WRITE = 1,
    REQUEST_CALL,
    REQUEST_CANCEL,
    REQUEST_SESSION_OPEN,
    REQUEST_SESSION_CLOSE,
    REQUEST_MEMBER, /* only resolver_change() takes it: it is alone in its slot */
    REQUEST_LEVEL,  /* a server of level 1 refuses it as ERR_BAD_MESSAGE */
    REQUEST_USER,
    REQUEST_ACK, /* earlier releases reject it as ERR_BAD_MESSAGE */
};

/* The `ack` of a SESSION_CLOSE without a seq that an administrator sends for another client. That
 * client may still be running, so its lock delays apply. Earlier releases ignore the value. */
enum { REQUEST_CLOSE_FORCED = 1 };

/* The wants of any request. Guards aside, only a ZooKeeper client's multi may have more than
 * MULTI_OPS_MAX, because that client limits it only by its bytes. The leader resolves all wants without serving others in between. */
enum { REQUEST_WANTS_MAX = 16384 };

enum want_kind {
    WANT_CHECK = 1,
    WANT_CHECK_ABSENT,
    WANT_GUARD,
    WANT_CREATE,
    WANT_SET,
    WANT_DELETE,
    WANT_ALIVE,       /* a guard: that session lives. It has no path */
    WANT_GET,         /* data and stat as of this point of the transaction */
    WANT_STAT,
    WANT_TOUCH,
    WANT_CREATE_AS,   /* a CREATE that asks for more */
    WANT_DELETE_TREE,
    WANT_COPY,
    WANT_QUOTA,
    WANT_SEQUENCE,    /* raises a sequence counter; from level 3 on */
    /* Earlier releases reject these as ERR_BAD_MESSAGE. Results use the kinds above for them. */
    WANT_ZOOKEEPER, /* like ALIVE, with the client's identities: resolver/zookeeper_writes.h */
    WANT_SET_ACL,   /* the three are described in core/tree/tx_acl.h */
    WANT_GET_ACL,
    WANT_RESTORE,
    /* Becomes a SET or a CREATE at the leader, and its result has that kind. It has the fields of
     * CREATE_AS, without an ACL. An earlier leader rejects it with ERR_BAD_PATH and a message. */
    WANT_PUT,
};
/* A condition that stands before a write and is none of its ops. */
bool want_is_guard(enum want_kind kind);

#define WANT_LIMIT_KEPT UINT64_MAX /* the quota keeps its current limit */

struct want {
    enum want_kind kind;
    struct bytes path, data; /* ZOOKEEPER: `data` has the identities */
    struct bytes acl;        /* CREATE_AS, SET_ACL, RESTORE; empty: open to all */
    struct node_history history; /* RESTORE */
    int64_t version; /* -1 = any. SET_ACL, RESTORE: that of the ACL */
    uint64_t token;  /* GUARD: the czxid that the node must have; ALIVE, ZOOKEEPER: the session;
                        SEQUENCE: the counter */
    unsigned flags;  /* CREATE, CREATE_AS: tx_create_flags */
    uint64_t ttl_ms, linger_ms; /* CREATE_AS */
    struct bytes to; /* COPY */
    bool partly;     /* DELETE_TREE */
    uint64_t nodes_max, bytes_max; /* QUOTA; either may be WANT_LIMIT_KEPT */
};

enum user_action { USER_ADD = 1, USER_REMOVE };

/* The secret of a key stays with the server that drew it, and goes to nobody but its owner. */
struct user_ask {
    enum user_action action;
    struct bytes name;
    uint64_t number;         /* REMOVE: that key alone; 0: the user with all keys */
    bool admin;              /* ADD: the user may do everything from now on */
    struct bytes hash, cert; /* ADD: one of them */
    struct bytes note;       /* ADD; or null */
    uint64_t ttl_ms;         /* ADD: the key ends then; 0: never */
};

/* The connection that sent a write without a seq: core/resolver/sessions/session_fence.h. */
struct request_fence {
    uint64_t session; /* 0: the write is not fenced */
    uint64_t epoch;
};
enum { FENCE_RESUME = 0 }; /* as the epoch of a write without wants: starts a new epoch */

struct request {
    enum request_kind kind;
    uint64_t by; /* who asks: core/access/principal.h. The server with the connection says so */
    uint64_t session, seq, ack; /* 0, 0, 0: without a session, no promise on retry */
    bool single;                /* WRITE: one op apart from guards, answered as such */
    struct request_fence fence; /* WRITE whose `session` is 0 */
    uint32_t wants_count;
    struct bytes wants;                  /* WRITE, CALL: encoded; see want_next() */
    uint32_t conditions_count;           /* set by decoding a CALL: its wants before GUARD_HOLDING */
    bool expects_grant;                  /* set by decoding a CALL: it has GUARD_EXPECTS_GRANT */
    struct bytes first_path;             /* set by decoding: of the first want that is no guard */
    bool names_reserved;                 /* set by decoding: a want targets a path in /tidelock */
    bool restores;                       /* set by decoding: there is a WANT_RESTORE */
    struct bytes recipe, function, args; /* CALL; args is one MessagePack value */
    uint64_t timeout_ms;                 /* CALL, SESSION_OPEN */
    uint64_t target_seq;                 /* CANCEL; ACK: through this seq */
    struct bytes except;                 /* ACK */
    struct bytes secret;                 /* SESSION_OPEN */
    struct member_ask member;            /* MEMBER */
    struct format_version level;                  /* LEVEL: what the cluster is to stand at */
    struct user_ask user;                /* USER */
};

void request_encode(struct buf *out, const struct request *r); /* appends */
/* All ranges and every want checked; borrowed from `bytes`. ERR_BAD_MESSAGE, ERR_TOO_LARGE,
 * ERR_OTHER_VERSION. Paths are judged later, by tx.h, which can say what is wrong. */
int request_decode(struct bytes bytes, struct request *r);
bool request_is_call(struct bytes bytes); /* at a glance */
/* Whether these bytes, if they decode, are a request of kind MEMBER. */
bool request_is_member(struct bytes bytes);

void want_encode(struct buf *out, const struct want *w); /* appends; for request.wants */
/* Reads the next want of a reader over request.wants; ERR_BAD_MESSAGE. */
int want_next(struct reader *r, struct want *w);

/* The guards of a CALL are in up to five sections, in this order. Each begins after a *separator*, the
 * guard ["/", 0], which always passes. To release 0.5.0, all of them are conditions. */
enum guard_role {
    GUARD_CONDITION,
    GUARD_HELD_CONDITION, /* also counts as GUARD_HOLDING; a client writes this separator itself */
    GUARD_HOLDING,        /* the option `holding` */
    GUARD_FENCE,          /* the option `fence` */
    GUARD_EXPECTS_GRANT,  /* the option `grant`; this section is empty */
};
bool want_is_separator(const struct want *w);

struct call_guards {
    struct reader wants;
    enum guard_role role; /* of the guard that was read last */
    uint32_t count;       /* of the guards that were read */
};
struct call_guards call_guards_of(const struct request *r);
/* Reads the next WANT_GUARD that is no separator. False at the end. */
bool call_guards_next(struct call_guards *each, struct want *w);

#endif
