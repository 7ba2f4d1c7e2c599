/* exchange.h -- one HTTP request, from its first byte to the end of its response.
 *
 * An HTTP connection is a native connection whose client runs inside the server. A route sends
 * native requests, and gets their responses in *steps*. Permissions, limits, ordering and the
 * audit log are therefore those of the native port.
 *
 * A step either sends a request, leaves the exchange waiting for a notification, or responds.
 * After a response, the exchange's request is gone. */
#ifndef CORE_SERVER_CLIENTS_HTTP_EXCHANGE_H
#define CORE_SERVER_CLIENTS_HTTP_EXCHANGE_H

#include "core/server/clients/http/message.h"
#include "core/server/clients/http/routes.h"
#include "core/server/clients/msgpack/conn_state.h"

enum {
    HTTP_POLL_MS_MAX = 50000,
    HTTP_RESPONSE_MS = 55000, /* proxies commonly give up after 60 s */
    HTTP_WAIT_DEFAULT_MS = 30000,
};

typedef void exchange_step(struct exchange *x, msgpack_object *result);

struct http_all {
    struct msgpack_all native; /* first, for the native handler */
    struct http_api_port *port;
    struct buf request;
    msgpack_zone zone; /* of the message that a step handles */
};

struct write_state { /* owned by writes.c, except for the first group */
    enum method method;
    struct buf arguments; /* packed, without the options */
    uint32_t arguments_count, ops_count;
    uint64_t wait_ms;
    bool gives_grant;
    exchange_step *done; /* `lease` is set if the write has made one */
    /* Optional. True: it has handled the write's error. */
    bool (*failed)(struct exchange *x, int code, const msgpack_object *error);

    struct buf guards, result, digests;
    const msgpack_object *lease;
    uint64_t session, timeout_ms;
    bool is_repeated;
};

struct poll_state { /* owned by watch.c */
    struct buf paths;
    uint32_t count;
    uint64_t cursor;
    bool is_set, wants_stream;
};

struct exchange {
    struct msgpack_conn native; /* first, for the native handler */
    struct conn *conn;
    uv_timer_t *timer; /* NULL until it is needed */
    uint64_t idle_since_ms;
    uint32_t msgid; /* of the latest request that has a step */
    bool closes;    /* the connection, after this response */

    /* The rest is zero between requests. */
    enum exchange_state {
        EXCHANGE_IDLE = 0,
        EXCHANGE_HEAD, /* the head is being checked */
        EXCHANGE_BODY, /* the body is arriving */
        EXCHANGE_RUNNING,
        EXCHANGE_STREAMING, /* the response has begun */
    } state;
    bool is_head, is_version_1_0, is_chunked;
    size_t head_len, body_len; /* of a chunked body: its complete chunks so far */
    size_t chunks_len;         /* of all chunks */
    const struct http_route *route;
    struct bytes variable;            /* of the route's path, with a leading slash */
    struct bytes params[PARAM_COUNT]; /* decoded; null: absent, or a false flag */
    uint64_t numbers[PARAM_COUNT];    /* of numbers, and of durations in milliseconds */
    struct buf text;                  /* holds `variable` and `params` */
    struct bytes body;                /* valid only while the route starts */
    struct http_reply reply;
    uint64_t began_ms, deadline_ms, renew_ms;
    exchange_step *step;
    /* Optional, and reset by each request. True: it has handled the error. */
    bool (*on_error)(struct exchange *x, int code, const msgpack_object *error);
    void (*on_notification)(struct exchange *x, const struct rpc_message *m); /* optional */
    void (*on_deadline)(struct exchange *x); /* optional; runs once */
    struct write_state write;
    struct poll_state watch;
    bool is_partial; /* of a listing */
    uint64_t listed_count, listed_zxid;
    struct buf listed_last;
};

static inline struct exchange *exchange_of(struct conn *c)
{
    return (struct exchange *) (void *) c->own;
}

static inline bool exchange_has(const struct exchange *x, enum http_param_id id)
{
    return x->params[id].ptr != NULL;
}

static inline uint64_t exchange_number(const struct exchange *x, enum http_param_id id,
                                       uint64_t otherwise)
{
    return exchange_has(x, id) ? x->numbers[id] : otherwise;
}

static inline uint64_t exchange_now_ms(const struct exchange *x)
{
    return uv_now(x->conn->service->loop);
}

/* --- native requests --- */

/* Pack `count` parameters into the result, and then call exchange_send(). Without a step, the
 * response is ignored. With one, the responses to earlier requests are. */
struct buf *exchange_request(struct exchange *x, enum method method, uint32_t count,
                             exchange_step *step);
void exchange_send(struct exchange *x);
/* A strong read that needs no permission. Its result has a `zxid`, and follows all events up to it. */
void exchange_sync(struct exchange *x, exchange_step *step);
/* Handles the native responses and notifications, and the deadline. */
void exchange_continue(struct exchange *x);
/* After steps have run: sets the timer, and counts the memory that the exchange holds. */
void exchange_settle(struct exchange *x);
/* The object is valid until the step returns. NULL: it is nested too deeply. */
msgpack_object *exchange_unpack(struct exchange *x, struct bytes packed);

/* --- the response --- */

void exchange_reply(struct exchange *x, int status); /* sends x->reply, and finishes */
void exchange_reply_json(struct exchange *x, msgpack_object *result);
/* Sends the reply's head if that is still due, and its body so far. False: it has finished. */
bool exchange_stream(struct exchange *x);
void exchange_finish(struct exchange *x);
void exchange_clear(struct exchange *x);
/* IDs become strings, because they exceed the integers of JavaScript. A `value` stays as it is. */
void exchange_put_json(struct exchange *x, struct buf *out, msgpack_object *value);
void exchange_add_header(struct exchange *x, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* --- problem.c: errors as in RFC 9457 --- */

int problem_status(int code);
bool problem_has_recipe_code(const msgpack_object *error, const char *code);
/* `why` may be NULL. */
void problem_send(struct exchange *x, int status, int code, const char *why);
void problem_send_native(struct exchange *x, int status, const msgpack_object *error);
/* Starts x->reply.body anew. The caller may append members, and then calls problem_end(). */
void problem_begin(struct exchange *x, int status, int code, struct bytes why);
void problem_end(struct exchange *x, int status);

static inline void problem_bad_request(struct exchange *x, const char *why)
{
    problem_send(x, 400, ERR_BAD_PARAMS, why);
}

#endif
