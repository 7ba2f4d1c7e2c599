#include "core/server/clients/input_limit.h"

#include <stdlib.h>

#include "core/server/clients/conn.h"
#include "core/server/clients/user_load.h"
#include "core/server/net/tls_handshake_thread.h"

enum {
    CLOSED_FOR_EXCESS =
        32, /* a connection helps if this many like it would free the excess */
    /* The search visits all connections. So that it is rare on a large server, it closes one for
     * each VISITS_PER_CLOSE, unless it has reached the target earlier. */
    VISITS_PER_CLOSE = 32,
    TARGET_BYTES = SERVICE_IN_MAX / 8 * 7,
};

struct candidate {
    uint64_t user_bytes; /* 0 unless they exceed a share */
    bool is_large;       /* false unless they do */
    uint64_t since_ms;
    size_t position;
    struct conn *conn;
};

static int compare_candidates(const void *first, const void *second)
{
    const struct candidate *a = first, *b = second;

    if (a->user_bytes != b->user_bytes) return a->user_bytes > b->user_bytes ? -1 : 1;
    if (a->is_large != b->is_large) return a->is_large ? -1 : 1;
    if (a->since_ms != b->since_ms) return a->since_ms < b->since_ms ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

/* Appends a struct candidate for each, and returns their number. */
static size_t find_candidates(const struct service *s, struct buf *found)
{
    const size_t excess = s->in_bytes - SERVICE_IN_MAX;
    size_t count = 0;

    LIST_EACH(at, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->in_counted == 0) continue;
        const uint64_t held = c->load.user == NULL ? 0 : c->load.user->input_bytes;
        const bool is_greedy = held > SERVICE_IN_MAX / SHARE_PART;

        if (!is_greedy && c->in_counted * CLOSED_FOR_EXCESS < excess) continue;
        const struct candidate one = { .user_bytes = is_greedy ? held : 0,
                                       .is_large = is_greedy &&
                                                   c->in_counted > HANDSHAKE_SMALL_BYTES,
                                       .since_ms = c->message_ms,
                                       .position = count++,
                                       .conn = c };

        buf_put(found, &one, sizeof one);
    }
    return count;
}

void input_limit_enforce(struct service *s)
{
    const size_t closes_min = s->conns_count / VISITS_PER_CLOSE;
    struct buf found = { 0 };
    const size_t count = find_candidates(s, &found);
    struct candidate *all = (struct candidate *) (void *) found.ptr;

    if (count > 0) qsort(all, count, sizeof *all, compare_candidates);
    for (size_t i = 0; i < count; i++) {
        if (s->in_bytes <= (i < closes_min ? TARGET_BYTES : SERVICE_IN_MAX)) break;
        conn_reject(all[i].conn,
                    "the server is buffering too many incomplete messages, so it "
                    "closed the slowest connection");
    }
    buf_fini(&found);
}
