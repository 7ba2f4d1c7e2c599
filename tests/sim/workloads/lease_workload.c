#include "tests/sim/workloads/lease_workload.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/machine/request.h"
#include "core/machine/result.h"
#include "core/rpc/rpc.h"
#include "core/session/lease.h"
#include "core/session/session.h"
#include "tests/sim/checks/tenure.h"
#include "tests/sim/faults/faults.h"
#include "tests/sim/workloads/auth_workload.h"
#include "tests/sim/world/world.h"

/* Its data is the token of the latest write, or 0 after a request to stop. Both have one length, so
 * that a full disk rejects neither. */
#define LOG_PATH "/leased/log"
#define SECRET   "0000000000000000"

enum {
    TAG_MARK = 0xf7, /* where a client's tag has its number */
    TTL_MS = SESSION_TIMEOUT_MIN_MS + 700,
    GRACE_MS = 400,
};

static const char SOURCE[] =
    "return { stop = function(tx)\n"
    "  if not tx:revoke('" LEASE_WORKLOAD_HOLDER "', { grace = %d }) then return end\n"
    "  tx:set('" LOG_PATH "', ('0'):rep(20))\n"
    "end }\n";

struct lease_holder {
    uint64_t session, token;
    uint64_t until_ms; /* 0: its session is no lease yet */
    uint64_t stop_ms;  /* 0: it was not asked to stop */
    bool is_released;  /* a release was sent */
    bool is_abandoned; /* it gets nothing but writes */
};

struct lease_workload {
    bool is_deployed;
    uint64_t requests;
    uint64_t opened; /* a session that has not asked for the lock yet */
    struct lease_holder holder, former;
};

void lease_workload_init(struct world *w)
{
    if (w->options.lease_workload)
        w->lease_workload = mem_zalloc(sizeof *w->lease_workload);
}

void lease_workload_fini(struct world *w)
{
    free(w->lease_workload);
}

bool lease_workload_owns(uint64_t tag)
{
    return (tag >> 8 & 0xff) == TAG_MARK;
}

/* --- requests --- */

static void submit(struct server *n, struct request q)
{
    struct buf request = { 0 };

    q.by = auth_workload_by(n->world);
    request_encode(&request, &q);
    (void) replica_submit(n->replica, node_time(n),
                          ++n->world->lease_workload->requests << 16 | TAG_MARK << 8,
                          TAG_MARK, buf_bytes(&request));
    buf_fini(&request);
    node_soon(n);
}

static void submit_wants(struct server *n, struct want first, struct want second)
{
    struct buf wants = { 0 };

    want_encode(&wants, &first);
    want_encode(&wants, &second);
    submit(n, (struct request){
                  .kind = REQUEST_WRITE, .wants_count = 2, .wants = buf_bytes(&wants) });
    buf_fini(&wants);
}

/* Consumes `args`. */
static void call(struct server *n, uint64_t session, uint64_t seq, const char *recipe,
                 const char *function, struct buf *args)
{
    submit(n, (struct request){ .kind = REQUEST_CALL,
                                .session = session,
                                .seq = seq,
                                .recipe = bytes_str(recipe),
                                .function = bytes_str(function),
                                .args = buf_bytes(args) });
    buf_fini(args);
}

static void deploy(struct server *n)
{
    char source[sizeof SOURCE + 16];

    snprintf(source, sizeof source, SOURCE, GRACE_MS);
    submit_wants(n,
                 (struct want){ .kind = WANT_CREATE,
                                .path = BYTES_LIT(LOG_PATH),
                                .data = BYTES_LIT("00000000000000000000"),
                                .flags = TX_PARENTS },
                 (struct want){ .kind = WANT_CREATE,
                                .path = BYTES_LIT(SCRIPT_DIRECTORY "/leased"),
                                .data = bytes_str(source),
                                .flags = TX_PARENTS });
}

static void take_and_keep(struct server *n, uint64_t session)
{
    char ttl[LEASE_ARGUMENT_BYTES] = "";
    struct buf acquire = { 0 }, keep = { 0 };

    pack_map(&acquire, 3);
    pack_cstr(&acquire, "path");
    pack_cstr(&acquire, LEASE_WORKLOAD_LOCK);
    pack_cstr(&acquire, "try");
    pack_bool(&acquire, true);
    pack_cstr(&acquire, "delay");
    pack_uint(&acquire, 0);
    call(n, session, 1, "lock", "acquire", &acquire);
    snprintf(ttl, sizeof ttl, "%d", TTL_MS);
    pack_bin(&keep, bytes_of(ttl, sizeof ttl));
    call(n, session, 2, LEASE_RECIPE, "keep", &keep);
}

static void call_with_handle(struct server *n, const char *function, uint64_t session)
{
    char handle[LEASE_ARGUMENT_BYTES] = "";
    struct buf args = { 0 };
    int len = snprintf(handle, sizeof handle, "%" PRIu64 "-", session);

    for (const char *c = SECRET; *c != '\0'; c++) len += sprintf(handle + len, "%02x", *c);
    pack_bin(&args, bytes_of(handle, sizeof handle));
    call(n, 0, 0, LEASE_RECIPE, function, &args);
}

static void write_under(struct server *n, uint64_t token)
{
    char line[24];

    snprintf(line, sizeof line, "%020" PRIu64, token);
    submit_wants(n,
                 (struct want){ .kind = WANT_GUARD,
                                .path = BYTES_LIT(LEASE_WORKLOAD_HOLDER),
                                .token = token },
                 (struct want){ .kind = WANT_SET,
                                .path = BYTES_LIT(LOG_PATH),
                                .data = bytes_str(line),
                                .version = -1 });
}

static void use(struct world *w, struct server *n, struct lease_holder *h)
{
    struct buf args = { 0 };

    if (h->is_abandoned || chance(w, 600)) {
        write_under(n, h->token);
    } else if (chance(w, 700)) {
        call_with_handle(n, "renew", h->session);
        h->is_abandoned = chance(w, 150);
    } else if (chance(w, 500)) {
        h->is_released = true;
        call_with_handle(n, "release", h->session);
    } else {
        pack_map(&args, 0);
        call(n, 0, 0, "leased", "stop", &args);
    }
}

static void act(struct world *w, struct server *n)
{
    struct lease_workload *m = w->lease_workload;

    if (!m->is_deployed) {
        deploy(n);
    } else if (m->opened != 0) {
        take_and_keep(n, m->opened);
        m->opened = 0;
    } else if (m->former.session != 0 && chance(w, 200)) {
        use(w, n, &m->former);
    } else if (m->holder.session != 0 && chance(w, 950)) {
        use(w, n, &m->holder);
    } else {
        submit(n, (struct request){ .kind = REQUEST_SESSION_OPEN,
                                    .timeout_ms =
                                        lease_bound_ms(TTL_MS) + SESSION_TIMEOUT_MIN_MS,
                                    .secret = BYTES_LIT(SECRET) });
    }
}

static void live(struct world *w, void *ctx)
{
    (void) ctx;
    if (w->healed != 0) return;
    struct server *n = some_node(w);

    if (n->up && !n->frozen) act(w, n);
    world_at(w, 1000 * draw(w, 80), live, NULL);
}

void lease_workload_start(struct world *w)
{
    if (w->lease_workload != NULL) world_at(w, 200000, live, NULL);
}

void lease_workload_answer(struct world *w, int code, struct bytes bytes)
{
    struct result result;

    if (code != 0) return;
    CHECK(result_decode(bytes, &result) == 0);
    if (result.code == 0 && result.parts_count == 1 && result.first.kind == 0)
        w->lease_workload->opened = result.first.id;
}

/* --- the model --- */

static void renewed(struct world *w, uint64_t clock_ms, uint64_t session)
{
    struct lease_holder *h = &w->lease_workload->holder;

    if (session != h->session || h->stop_ms != 0)
        broken(w, "V3: lease %" PRIu64 " is renewed after a loss or a stop", session);
    h->until_ms = clock_ms + TTL_MS;
    w->stats.lease_renewals++;
}

static void line_written(struct world *w, uint64_t clock_ms, struct bytes line)
{
    struct lease_holder *h = &w->lease_workload->holder;
    uint64_t token = 0;

    for (size_t i = 0; i < line.len; i++) token = 10 * token + (line.ptr[i] - '0');
    if (token == 0 && h->stop_ms == 0) h->stop_ms = clock_ms + GRACE_MS;
    if (token == 0) return;
    if (token != h->token || !tenure_lives(w, h->session))
        broken(w, "V1: a write under the ended grant %" PRIu64 " is applied", token);
    w->stats.lease_writes++;
}

static void holder_deleted(struct world *w, uint64_t clock_ms)
{
    struct lease_workload *m = w->lease_workload;
    const struct lease_holder *h = &m->holder;
    const bool is_stopped = h->stop_ms != 0 && clock_ms >= h->stop_ms;

    if (clock_ms < h->until_ms && !is_stopped && !h->is_released)
        broken(w, "%s: lease %" PRIu64 " loses its lock early", h->stop_ms ? "V3" : "V2",
               h->session);
    w->stats.lease_stops += is_stopped;
    w->stats.lease_expiries += h->until_ms != 0 && clock_ms >= h->until_ms;
    m->former = *h;
    m->holder = (struct lease_holder){ 0 };
}

void lease_workload_op(struct world *w, uint64_t zxid, uint64_t clock_ms,
                       const struct op *op)
{
    struct lease_workload *m = w->lease_workload;

    if (m == NULL || (op->kind != OP_CREATE && op->kind != OP_SET && op->kind != OP_DELETE))
        return;
    if (bytes_equal(op->path, BYTES_LIT(LEASE_WORKLOAD_HOLDER))) {
        if (op->kind == OP_DELETE) holder_deleted(w, clock_ms);
        else m->holder = (struct lease_holder){ .session = op->owner, .token = zxid };
    } else if (bytes_equal(op->path, BYTES_LIT(LOG_PATH))) {
        if (op->kind == OP_SET) line_written(w, clock_ms, op->data);
        m->is_deployed = true;
    } else if (op->kind == OP_CREATE &&
               bytes_begin_with(op->path, BYTES_LIT(TREE_LEASES "/"))) {
        renewed(w, clock_ms, op->owner);
    }
}
