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

enum frame_result {
    FRAME_COMPLETE = 1, /* a whole message stands at the front */
    FRAME_INCOMPLETE,   /* the beginning of one: wait */
    FRAME_INVALID, /* never one: the wire has said what is to say, the connection ends */
};

struct client_protocol {
    const char *name;
    /* How a job's method is called in /metrics, of so many that there are; none: they are
     * not counted. */
    const char *(*method_name)(uint32_t method);
    uint32_t methods_count;
    /* Answers leave in the order of the requests, whatever is done first: replies.h. */
    bool in_order;
    /* What a connection is told that says nothing for CONN_HELLO_MS, or not what comes
     * first. It counts as greeted once auth_hello() says so. */
    const char *greet_first;

    /* --- its own memory, zeroed: of each connection (conn.own), of all at one server ---
     */
    size_t conn_bytes, service_bytes;
    void (*open)(struct service *s, void *all); /* (opt) */
    void (*close)(void *all);                   /* (opt) */
    void (*conn_open)(struct conn *c);          /* (opt) */
    void (*conn_close)(struct conn *c);         /* (opt) */
    void (*turn)(struct service *s, void *all); /* (opt) once a turn: news for many */

    /* --- in --- */
    /* `in` begins where a message begins. WHOLE: *len is its length. */
    enum frame_result (*cut)(struct conn *c, struct bytes in, size_t *len);
    /* (opt) True: this complete message cannot be taken yet. It is offered again when the
     * connection is woken. */
    bool (*must_wait)(struct conn *c, struct bytes message);
    /* One whole message. False: it is none of the wire, as FRAME_INVALID. */
    bool (*take)(struct conn *c, struct bytes message);
    /* (opt) What is left in `in` is the beginning of a message: the wire may shorten it,
     * and have the next conn.skips bytes of the input dropped. */
    void (*keep)(struct conn *c, struct buf *in);

    /* --- out: what came of a job --- */
    /* `why` NULL: the code says it all. */
    void (*refuse)(struct buf *out, struct job *j, int code, const char *why);
    /* Of a write, a call, a query; refused (result.code) or not. */
    void (*result)(struct buf *out, struct job *j, const struct result *r);
    /* A read, from the state as it is now. 0, or the code that it was refused with. */
    int (*read)(struct buf *out, struct job *j);
    /* (opt) Of a QUERY: job.explains. False: it gave way, and has put nothing. */
    bool (*explain)(struct buf *out, const struct job *j);
    /* While the disk is cold: which cells a read will read; or, of a WALK, the same reads
     * on a thread, from `disk`. (opt) */
    struct will_read (*reads)(const struct job *j);
    void (*touch)(const struct job *j, struct kv_view *disk);

    /* --- out: what nobody asked for --- */
    /* What one transaction means to the connection's watches. */
    void (*events)(struct conn *c, uint64_t zxid, const struct changes *changes,
                   const struct watch_firing *firings, size_t count);
    /* These watches are gone; everything up to `zxid` was told. */
    void (*lagged)(struct conn *c, uint64_t zxid, const uint64_t *ids, size_t count);
    /* (opt) Nodes of a snapshot that a watch asked for: page_node_next(). */
    void (*page)(struct conn *c, uint64_t id, uint64_t zxid, struct bytes nodes,
                 uint32_t count, bool more);
    void (*progress)(struct conn *c, uint64_t zxid); /* (opt) no events up to here */
    void (*moved)(struct conn *c, uint64_t session); /* it is on another connection now */
    void (*ended)(struct conn *c, uint64_t session); /* (opt) an attached session ended */
    /* (opt) A node of an attached session was deleted: attached_report_deletes(). */
    void (*deleted)(struct conn *c, const struct deleted_ephemeral *node, bool by_owner);
    void (*send_close_reason)(struct conn *c, const char *why); /* (opt) its last words */
};

#endif
