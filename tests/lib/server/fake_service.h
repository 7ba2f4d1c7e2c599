/* fake_service.h -- a service with connections, but without a driver, sockets or an event loop.
 *
 * The test writes to the tree directly and sets the time. The functions below take precedence
 * over those of the server, because the program is linked with --allow-multiple-definition. Calls
 * with an effect are appended to a trace. Include this file once in a program. */
#ifndef TESTS_LIB_FAKE_SERVICE_H
#define TESTS_LIB_FAKE_SERVICE_H

#include <stdlib.h>

#include "core/base/errors.h"
#include "core/machine/query.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/service_state.h"
#include "core/server/loop/driver.h"
#include "tests/lib/process/captured.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

static struct kv_overlay tree;
static struct machine machine;
static struct config config;
static struct service service;
static struct buf trace;
static struct fake_service {
    uint64_t now_ms, leaderless_ms;
    struct replica_status status;
    bool must_encrypt;
} fake;

uint64_t uv_now(const uv_loop_t *loop)
{
    return fake.now_ms;
}
struct kv_view *driver_view(struct driver *d)
{
    return &tree.view;
}
struct queries *driver_queries(struct driver *d)
{
    static struct queries queries;

    queries.machine = &machine;
    return &queries;
}
struct replica_status driver_status(const struct driver *d)
{
    return fake.status;
}
uint64_t driver_zxid(const struct driver *d)
{
    return fake.status.zxid;
}
bool driver_is_new(const struct driver *d)
{
    return fake.status.zxid == 0;
}
struct driver_age driver_age(const struct driver *d)
{
    return (struct driver_age){ .leaderless_ms = fake.leaderless_ms };
}
bool conn_must_encrypt(const struct conn *c)
{
    return fake.must_encrypt;
}
void conn_end(struct conn *c)
{
    buf_put_text(&trace, "end;");
}

void scheduler_wake(struct scheduler *s, struct work_source *source)
{
    source->is_deferred = true;
}

/* Moves the wakes of the connections to the trace. */
static inline void trace_wakes(void)
{
    LIST_EACH(at, &service.conns)
    {
        struct conn *woken = CONTAINER_OF(at, struct conn, member);

        if (woken->work.is_deferred) buf_put_text(&trace, "wake;");
        woken->work.is_deferred = false;
    }
}

/* The calls since the last use of this function. */
static inline const char *calls(void)
{
    trace_wakes();
    const char *text = as_text(buf_bytes(&trace));

    buf_clear(&trace);
    return text;
}

static inline void apply(struct op op)
{
    const struct tree_context context = { .zxid = ++fake.status.zxid,
                                          .tally = &machine.tally };

    tree_apply(&tree, &context, &op);
}

static inline void create_node(const char *path, struct bytes data)
{
    apply((struct op){ .kind = OP_CREATE, .path = bytes_str(path), .data = data });
}

static inline void service_begin(void)
{
    fake = (struct fake_service){ .now_ms = 5, .status.level.number = LEVEL_NEWEST };
    config = (struct config){ .id = 1 };
    service = (struct service){ .config = &config };
    list_init(&service.conns);
    kv_overlay_init(&tree, NULL, 7);
    IS(machine_init(&machine, &tree), 0);
    machine.level.number = LEVEL_NEWEST;
    capture_begin();
}

static inline struct conn *service_connect(size_t own_bytes, void *all)
{
    struct conn *c = calloc(1, sizeof *c + own_bytes);

    c->service = &service;
    c->all = all;
    c->protocol_listener = &service.protocol_listeners[0];
    c->stream.type = UV_TCP;
    c->tcp.io_watcher.fd = -1;
    list_init(&c->member);
    list_push(&service.conns, &c->member);
    return c;
}

/* The log lines since the last use of this function. */
static inline const char *logged(void)
{
    const char *text = capture_end();

    capture_begin();
    return text;
}

static inline void service_end(void)
{
    (void) capture_end();
    LIST_EACH_SAFE(at, after, &service.conns) free(CONTAINER_OF(at, struct conn, member));
    machine_fini(&machine);
    kv_overlay_fini(&tree);
    buf_fini(&trace);
}

#endif
