#include "core/server/clients/job_prefetch.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/clients/conn.h"
#include "core/server/loop/cells.h"
#include "core/state/state.h"

/* A queued prefetch outlives its connection, so no user's limit counts it. Beyond this total,
 * requests are not prefetched. */
enum { PREFETCH_BYTES_MAX = 64 << 20 };

struct read_ahead {
    struct state_ahead ahead;
    struct service *service;
    uint64_t tag;
    size_t bytes; /* in the service's `prefetch_bytes` */
    const struct client_protocol *wire;
    struct job walk; /* of a WALKS: what it asks */
};

/* On a thread. */
static void walk(struct state_ahead *ahead, struct kv_view *disk)
{
    const struct read_ahead *a = CONTAINER_OF(ahead, struct read_ahead, ahead);

    a->wire->touch(&a->walk, disk);
}

static void ask_for_walk(struct read_ahead *a, const struct job *j)
{
    a->walk.method = j->method;
    buf_put_bytes_raw(&a->walk.body, buf_bytes(&j->body));
    a->ahead.read = walk;
}

static void ask_free(struct read_ahead *a)
{
    a->service->prefetch_bytes -= a->bytes;
    buf_fini(&a->walk.body);
    buf_fini(&a->ahead.cells);
    free(a);
}

/* Its client may have gone, and the job with it. */
static void on_done(struct state_ahead *ahead)
{
    struct read_ahead *a = CONTAINER_OF(ahead, struct read_ahead, ahead);
    struct job *j = job_find(&a->service->jobs, a->tag);

    if (j != NULL) {
        j->ahead = JOB_READ_AHEAD;
        j->conn->aheads--;
        conn_wake(j->conn);
    }
    ask_free(a);
}

static void on_nothing(struct state_ahead *ahead)
{
    ask_free(CONTAINER_OF(ahead, struct read_ahead, ahead));
}

static struct will_read reads_of(const struct job *j)
{
    const struct client_protocol *wire = j->conn->wire;

    if (j->class == JOB_WRITE || j->class == JOB_CALL) {
        return (struct will_read){ .request = buf_bytes(&j->body) };
    }
    if (wire->reads == NULL) return (struct will_read){ 0 };
    return wire->reads(j);
}

static void ask(struct job *j)
{
    struct service *s = j->conn->service;
    struct read_ahead *a = mem_alloc(sizeof *a);

    *a = (struct read_ahead){ .ahead = { .first = j->conn->aheads == 0,
                                         .user = (uintptr_t) j->conn->load.user,
                                         .done = on_done },
                              .service = s,
                              .tag = j->tag,
                              .wire = j->conn->wire };
    if (j->kind == JOB_WALKS) ask_for_walk(a, j);
    const struct will_read reads = reads_of(j);
    if (driver_read_ahead(s->driver, &reads, &a->ahead)) {
        a->bytes = sizeof *a + a->walk.body.cap + a->ahead.cells.cap;
        s->prefetch_bytes += a->bytes;
        j->conn->aheads++;
        j->ahead = JOB_ASKED_AHEAD;
        j->prefetch = &a->ahead;
        return;
    }
    j->ahead = JOB_READ_AHEAD;
    a->ahead.done = on_nothing; /* the state is told that nobody needed the disk */
    driver_ahead(s->driver, &a->ahead);
}

/* Once is enough: what was read ahead may be out of memory again, but hardly is. */
bool job_waits_for_disk(struct job *j)
{
    const struct service *s = j->conn->service;

    if (j->ahead == JOB_NOT_AHEAD && driver_is_cold(s->driver) &&
        s->prefetch_bytes < PREFETCH_BYTES_MAX)
        ask(j);
    return j->ahead == JOB_ASKED_AHEAD;
}
