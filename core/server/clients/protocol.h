/* protocol.h -- the interface of a client protocol handler. A handler only decodes and
 * encodes messages. Ordering, limits, sessions, watches and leadership transfer are
 * common to all protocols (service.h).
 *
 * A handler splits a connection's input into messages, and creates jobs from them
 * (dispatch.h, job_builders.h). The service starts each job in order, and calls the
 * handler to encode the outcome. A connection uses the protocol of the listener that
 * accepted it. msgpack/ implements MessagePack-RPC, and tests/lib/server/line_protocol.h is a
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
    /* The input is invalid, and the connection closes. The handler has already sent its error
     * message, if it has one. */
    FRAME_INVALID,
};

struct client_protocol {
    const char *name;
    /* Returns the name of a method for /metrics. If `method_name` is NULL, jobs are not
     * counted. `methods_count` is the number of methods. */
    const char *(*method_name)(uint32_t method);
    uint32_t methods_count;
    /* If true, responses are sent in request order, even if a later job finishes first
     * (replies.h). */
    bool in_order;
    bool allows_tls_1_2; /* If false, clients need TLS 1.3. */
    /* The error text for a connection that sends nothing for CONN_HELLO_MS, or does not
     * start with the handshake. The handshake is complete once auth_hello() succeeds. */
    const char *greet_first;

    /* --- the handler's zeroed memory: per connection (conn.own) and per server --- */
    size_t conn_bytes, service_bytes;
    void (*open)(struct service *s, void *all);    /* (opt) */
    void (*close)(void *all);                      /* (opt) */
    void (*conn_open)(struct conn *c);             /* (opt) */
    void (*conn_close)(struct conn *c);            /* (opt) */
    bool (*needs_last_record)(struct bytes plain); /* as in struct out */
    /* (opt) Called once per loop iteration, to send notifications to many clients. */
    void (*turn)(struct service *s, void *all);
    /* (opt) Called about once a second for each connection that can still receive
     * output. */
    void (*sweep)(struct conn *c);
    /* (opt) Called for every applied transaction, before its events and its response are
     * sent. */
    void (*txn)(struct service *s, void *all, const struct txn *t);

    /* --- input --- */
    /* `in` starts at a message boundary. With FRAME_COMPLETE, *len is the message's
     * length. */
    enum frame_result (*cut)(struct conn *c, struct bytes in, size_t *len);
    /* (opt) Returns true if this complete message cannot be taken yet. The message is
     * offered again when the connection is woken. */
    bool (*must_wait)(struct conn *c, struct bytes message);
    /* (opt) Whether the input starts with a session's renewal. A cheap false positive is harmless. */
    bool (*is_renewal)(struct bytes in);
    /* Handles the message that cut() just found. Returns false if the message is invalid, which
     * has the same effect as FRAME_INVALID. */
    bool (*take)(struct conn *c, struct bytes message);
    /* (opt) Called when `in` holds an incomplete message. The handler may shorten `in`, and may
     * set conn.skips to the number of upcoming input bytes to discard. */
    void (*keep)(struct conn *c, struct buf *in);

    /* (opt) For a protocol that translates another one. All encoded messages then go to
     * conn.relayed and not to the socket, and each step of the connection calls this function. */
    void (*relay)(struct conn *c);

    /* --- output: the outcome of a job --- */
    /* `why` is NULL if the code needs no explanation. */
    void (*refuse)(struct buf *out, struct job *j, int code, const char *why);
    /* Encodes the result of a write, a call or a query, which may be an error
     * (result.code). */
    void (*result)(struct buf *out, struct job *j, const struct result *r);
    /* Serves a read from the applied state. Returns 0, or the error code that it sent. */
    int (*read)(struct buf *out, struct job *j);
    /* (opt) Runs a QUERY that has job.explains set. Returns false if it yielded without
     * writing anything. */
    bool (*explain)(struct buf *out, const struct job *j);
    /* (opt) Prefetch hooks, used while the cache is cold. `reads` returns the entries that a
     * read job will need. `touch` prefetches for a WALK job by running its reads against `disk`
     * on a worker thread. */
    struct will_read (*reads)(const struct job *j);
    void (*touch)(const struct job *j, struct kv_view *disk);

    /* --- output: notifications --- */
    /* Encodes the events of one transaction for the connection's watches. */
    void (*events)(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
    /* Reports that these watches were dropped. All events up to `zxid` were delivered. */
    void (*lagged)(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count);
    /* (opt) Encodes a page of a watch's initial snapshot. Read its nodes with page_node_next(). */
    void (*page)(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more);
    /* (opt) Reports that there are no further events up to `zxid`. */
    void (*progress)(struct conn *c, uint64_t zxid);
    /* The session has moved to another connection. */
    void (*moved)(struct conn *c, uint64_t session);
    void (*ended)(struct conn *c, uint64_t session); /* (opt) an attached session ended */
    /* (opt) Reports that a node of an attached session was deleted. See
     * attached_report_deletes(). */
    void (*deleted)(struct conn *c, const struct deleted_ephemeral *node, bool by_owner);
    /* Required with `deleted`. Reports that the holder of such a node was asked to stop. */
    void (*stopping)(struct conn *c, const struct deleted_ephemeral *node);
    /* (opt) Recalls a lease (mirror_leases.h). It is required if the protocol builds jobs of
     * kind JOB_LEASES. */
    void (*recall)(struct conn *c, uint64_t watch, uint64_t number);
    /* (opt) Sends the reason before the connection closes. */
    void (*send_close_reason)(struct conn *c, const char *why);
};

#endif
