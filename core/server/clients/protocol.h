/* protocol.h -- the interface of a client protocol handler. A handler only decodes and
 * encodes messages. Ordering, limits, sessions, watches and leadership transfer are
 * common to all protocols (service.h).
 *
 * A handler splits a connection's input into messages, and creates jobs from them
 * (dispatch.h, job_builders.h). The service starts each job in order, and calls the
 * handler to encode the outcome. A connection uses the protocol of the listener that
 * accepted it. msgpack/ implements MessagePack-RPC, and tests/lib/line_protocol.h is a
 * minimal example.
 *
 * A job's response goes into the given `out`. All other output goes into conn_out(), and
 * only while conn_hears() is true. If the protocol can report a failure only by closing
 * the connection, set job.ends or call conn_end(). Earlier requests are then still
 * answered, and later requests are not started.
 *
 * Functions that are marked (opt) may be NULL. */
#ifndef CORE_SERVER_CLIENTS_PROTOCOL_H
#define CORE_SERVER_CLIENTS_PROTOCOL_H

#include "core/base/bytes.h"
#include "core/machine/result.h"
#include "core/server/clients/job.h"
#include "core/server/loop/cells.h"
#include "core/tree/tree.h"
#include "core/watch/watch.h"

struct conn;
struct service;
struct txn;

enum frame_result {
    FRAME_COMPLETE = 1, /* the input starts with a complete message */
    FRAME_INCOMPLETE,   /* the input starts with part of a message: wait */
    /* Invalid input: the handler has sent any error, and the connection closes. */
    FRAME_INVALID,
};

struct client_protocol {
    const char *name;
    /* The name of a job's method in /metrics, and the number of methods. Without names,
     * jobs are not counted. */
    const char *(*method_name)(uint32_t method);
    uint32_t methods_count;
    /* Responses are sent in request order, whichever job finishes first: replies.h. */
    bool in_order;
    bool allows_tls_1_2; /* otherwise clients need TLS 1.3 */
    /* The error text for a connection that sends nothing for CONN_HELLO_MS, or does not
     * start with the handshake. The handshake is complete once auth_hello() succeeds. */
    const char *greet_first;

    /* --- the handler's zeroed memory: per connection (conn.own) and per server --- */
    size_t conn_bytes, service_bytes;
    void (*open)(struct service *s, void *all); /* (opt) */
    void (*close)(void *all);                   /* (opt) */
    void (*conn_open)(struct conn *c);          /* (opt) */
    void (*conn_close)(struct conn *c);         /* (opt) */
    /* (opt) once per loop iteration, for notifications to many clients. */
    void (*turn)(struct service *s, void *all);
    /* (opt) about once a second, for each connection that can still receive output. */
    void (*sweep)(struct conn *c);
    /* (opt) for every applied transaction, before its events and its response. */
    void (*txn)(struct service *s, void *all, const struct txn *t);

    /* --- input --- */
    /* `in` starts at a message boundary. With FRAME_COMPLETE, *len is the message's
     * length. */
    enum frame_result (*cut)(struct conn *c, struct bytes in, size_t *len);
    /* (opt) True: this complete message cannot be taken yet. It is offered again when the
     * connection is woken. */
    bool (*must_wait)(struct conn *c, struct bytes message);
    /* Takes one complete message. False: it is invalid, as with FRAME_INVALID. */
    bool (*take)(struct conn *c, struct bytes message);
    /* (opt) `in` contains only the start of a message. The handler may shorten it, and
     * set conn.skips to discard that many further bytes of input. */
    void (*keep)(struct conn *c, struct buf *in);

    /* --- output: the outcome of a job --- */
    /* `why` is NULL if the code needs no explanation. */
    void (*refuse)(struct buf *out, struct job *j, int code, const char *why);
    /* Encodes the result of a write, a call or a query, which may be an error
     * (result.code). */
    void (*result)(struct buf *out, struct job *j, const struct result *r);
    /* Serves a read from the applied state. Returns 0, or the error code that it sent. */
    int (*read)(struct buf *out, struct job *j);
    /* (opt) For a QUERY with job.explains. False: it yielded without writing anything. */
    bool (*explain)(struct buf *out, const struct job *j);
    /* (opt) Used while the cache is cold. They return the entries that a read will need
     * or, for a WALK, perform the same reads from `disk` on a worker thread. */
    struct will_read (*reads)(const struct job *j);
    void (*touch)(const struct job *j, struct kv_view *disk);

    /* --- output: notifications --- */
    /* Encodes the events of one transaction for the connection's watches. */
    void (*events)(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
    /* These watches were dropped. All events up to `zxid` were delivered. */
    void (*lagged)(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count);
    /* (opt) Nodes of a snapshot that a watch asked for: page_node_next(). */
    void (*page)(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more);
    void (*progress)(struct conn *c, uint64_t zxid); /* (opt) no events up to here */
    void (*moved)(struct conn *c, uint64_t session); /* it is on another connection now */
    void (*ended)(struct conn *c, uint64_t session); /* (opt) an attached session ended */
    /* (opt) A node of an attached session was deleted: attached_report_deletes(). */
    void (*deleted)(struct conn *c, const struct deleted_ephemeral *node, bool by_owner);
    /* (opt) Required if the protocol builds JOB_LEASES: mirror_leases.h. */
    void (*recall)(struct conn *c, uint64_t watch, uint64_t number);
    void (*send_close_reason)(struct conn *c, const char *why); /* (opt) before closing */
};

#endif
