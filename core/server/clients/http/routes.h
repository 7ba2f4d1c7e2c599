/* routes.h -- the routes of the HTTP API. Requests are checked against this table, and the
 * OpenAPI document is generated from it. */
#ifndef CORE_SERVER_CLIENTS_HTTP_ROUTES_H
#define CORE_SERVER_CLIENTS_HTTP_ROUTES_H

#include "core/server/clients/http/message.h"

enum http_param_type {
    HTTP_FLAG,     /* in the query: no value, `true` or `false` */
    HTTP_NUMBER,   /* in the query: decimal digits */
    HTTP_DURATION, /* in the query: digits and one of the units ms, s, m, h and d */
    HTTP_TEXT,     /* in the query */
    HTTP_TEXTS,    /* in the query, and may be repeated */
    HTTP_HEADER,
};

/* clang-format off */
#define HTTP_PARAMS(P) \
    P(CHILDREN, "children", HTTP_FLAG, "List or watch the names of the node's children.") \
    P(RECURSIVE, "recursive", HTTP_FLAG, "Include the whole subtree.") \
    P(STAT, "stat", HTTP_FLAG, "Return the node's data and metadata as JSON.") \
    P(CONSISTENCY, "consistency", HTTP_TEXT, "`strong` (default), or `any` for this server's possibly outdated data.") \
    P(TTL, "ttl", HTTP_DURATION, "The time to live of the lease (default: 30s) or the node, from 1s to 30d.") \
    P(WAIT, "wait", HTTP_DURATION, "How long to wait (default: 0s for a lock, otherwise 30s).") \
    P(POLL, "poll", HTTP_DURATION, "With an Idempotency-Key: when to respond with `pending` (default and maximum: 50s).") \
    P(DELAY, "delay", HTTP_DURATION, "The lock delay after the lease expires (default: 5s).") \
    P(LABEL, "label", HTTP_TEXT, "A text that `tidelock locks` shows.") \
    P(PATH, "path", HTTP_TEXTS, "A path to watch. The node need not exist.") \
    P(CURSOR, "cursor", HTTP_TEXT, "Continue after this cursor of an earlier response.") \
    P(LIMIT, "limit", HTTP_NUMBER, "The page size (default: 100, at most 256).") \
    P(IF_MATCH, "If-Match", HTTP_HEADER, "The node must have this ETag. With `*`, it must exist.") \
    P(IF_NONE_MATCH, "If-None-Match", HTTP_HEADER, "For PUT, `*`: the node must not exist. For GET, ETags that get the status 304.") \
    P(LEASE, "Tidelock-Lease", HTTP_HEADER, "The write fails unless this lease still holds its grants.") \
    P(KEY, "Idempotency-Key", HTTP_HEADER, "A unique text. Requests that repeat it within 5 minutes get the first result.") \
    P(LAST_EVENT, "Last-Event-ID", HTTP_HEADER, "Replaces `cursor` when an event stream reconnects.")
/* clang-format on */

enum http_param_id {
#define P(id, name, type, summary) PARAM_##id,
    HTTP_PARAMS(P)
#undef P
        PARAM_COUNT
};

struct http_param {
    const char *name;
    enum http_param_type type;
    const char *summary;
};
extern const struct http_param HTTP_PARAM_TABLE[PARAM_COUNT];

enum http_body { HTTP_BODY_NONE, HTTP_BODY_RAW, HTTP_BODY_JSON };

struct exchange;

struct http_route {
    const char *method;
    const char *path; /* has at most one {variable}, which may contain slashes */
    const char *name; /* the operationId */
    uint32_t params;  /* bit N: it takes HTTP_PARAM_TABLE[N] */
    enum http_body body;
    void (*start)(struct exchange *x);
    const char *summary;
};
extern const struct http_route HTTP_ROUTES[];
extern const size_t HTTP_ROUTES_COUNT;

/* Finds the request's route, checks its parameters, and starts it. */
void routes_start(struct exchange *x, const struct http_request *r);
/* Reads all of `text` as a decimal number. */
bool routes_read_number(struct bytes text, uint64_t *number);

#endif
