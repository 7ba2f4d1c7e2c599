/* pages.h -- decides how a client reads a listing of several pages, so that all are of one moment.
 *
 * The listing is a `children` or a `tree` without `limit`, or a `query` whose value has `more` and
 * `after`. Later pages name the first page's snapshot. If that has ended, for example with the
 * connection, the listing starts again. No I/O. */
#ifndef CORE_CLIENT_PROTOCOL_PAGES_H
#define CORE_CLIENT_PROTOCOL_PAGES_H

#include "core/rpc/rpc.h"

enum { PAGES_ATTEMPTS_MAX = 10 };

/* Goes with ERR_BUSY. */
#define PAGES_UNSTABLE_WHY                                                                 \
    "the listing was interrupted ten times: retry, or list a smaller subtree"

/* Set `method`, and optionally `start`, and leave the rest zero. */
struct pages {
    enum method method;
    struct buf start; /* the listing begins after this name or path */
    struct buf last;  /* of the previous page; empty: the next page is the first */
    uint64_t snapshot;
    unsigned restarts;
};

enum pages_step {
    PAGES_END,      /* with this response, which may be an error */
    PAGES_NEXT,     /* keep this page, and request the next one */
    PAGES_RESTART,  /* discard all pages, and request the first one again */
    PAGES_UNSTABLE, /* fail with PAGES_UNSTABLE_WHY */
};

void pages_fini(struct pages *p);
enum pages_step pages_take(struct pages *p, int code, const msgpack_object *result);
/* The `after` of the next request, or nothing. A query takes it among its arguments. */
struct bytes pages_after(const struct pages *p);
/* Appends the next request's options, and returns their number. */
uint32_t pages_put_options(const struct pages *p, struct buf *options);

#endif
