#include "tests/sim/network/streams.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/peers/pacer.h"
#include "core/server/peers/pieces.h"
#include "core/server/peers/wire.h"
#include "tests/sim/faults/pauses.h"
#include "tests/sim/world/world.h"

enum { SEGMENT_BYTES = 12000 }; /* arrive together; not a divisor of a piece */

struct segment {
    struct list member;
    size_t len;
    uint8_t bytes[];
};

/* One direction of a connection. */
struct pipe {
    struct server *from, *to;
    struct list segments;
    struct buf partial; /* of a wire frame, at the receiver */
};

struct connection {
    bool is_open;
    uint64_t epoch; /* events of an earlier connection are ignored */
    uint64_t from_life, to_life;
    struct replica_peer from, to;
    struct pipe data, receipts;
    struct pacer pacer;
    struct reassembly reassembly;
};

/* Carries the data of one connection and the receipts of the opposite one. */
struct physical_link {
    uint64_t free_us, arrival_us;
    uint64_t carried;
};

struct streams {
    struct connection connections[SIM_NODES_MAX][SIM_NODES_MAX]; /* from, to */
    struct physical_link links[SIM_NODES_MAX][SIM_NODES_MAX];
    struct buf out;
};

struct connection_event {
    struct connection *connection;
    uint64_t epoch;
    struct pipe *pipe;
};

static void on_segment(struct world *w, void *ctx);

static void plan(struct connection *c, struct pipe *p, uint64_t delay_us, happen_fn run)
{
    struct connection_event *e = mem_alloc(sizeof *e);

    *e = (struct connection_event){ c, c->epoch, p };
    world_at(p->from->world, delay_us, run, e);
}

/* --- pipes --- */

static void pipe_clear(struct pipe *p)
{
    LIST_EACH_SAFE(at, after, &p->segments)
    {
        free(CONTAINER_OF(at, struct segment, member));
    }
    list_init(&p->segments);
    buf_fini(&p->partial);
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Healed links are fast. Progress is required then, and the clients offer more than a slow
 * link can carry. */
static uint64_t link_kbit(const struct world *w)
{
    return (uint64_t) w->options.link_kbit * (w->healed != 0 ? 100 : 1);
}

/* Occupies the link, and returns when the bytes arrive. */
static uint64_t transmit_us(struct world *w, const struct pipe *p, size_t len)
{
    const uint32_t from = p->from->id - 1, to = p->to->id - 1;
    struct physical_link *l = &w->streams->links[from][to];
    const uint64_t flight_us = 100 + w->options.distance_us + draw(w, w->options.flight_us);

    l->carried += len;
    l->free_us = later(later(l->free_us, w->now_us), w->clogged_until_us[from][to]) +
                 len * 8000 / link_kbit(w);
    l->arrival_us = later(l->arrival_us, l->free_us + flight_us);
    return l->arrival_us;
}

/* Sends and clears streams.out. */
static void pipe_flush(struct connection *c, struct pipe *p)
{
    struct world *w = p->from->world;
    struct buf *out = &w->streams->out;

    for (size_t at = 0; at < out->len; at += SEGMENT_BYTES) {
        const size_t len = out->len - at < SEGMENT_BYTES ? out->len - at : SEGMENT_BYTES;
        struct segment *s = mem_alloc(sizeof *s + len);

        s->len = len;
        memcpy(s->bytes, out->ptr + at, len);
        list_init(&s->member);
        list_push(&p->segments, &s->member);
        plan(c, p, transmit_us(w, p, len) - w->now_us, on_segment);
    }
    buf_clear(out);
}

/* --- connections --- */

static void connection_close(struct connection *c)
{
    if (!c->is_open) return;
    c->is_open = false;
    c->epoch++;
    pipe_clear(&c->data);
    pipe_clear(&c->receipts);
    pacer_fini(&c->pacer);
    reassembly_fini(&c->reassembly);
}

static bool sender_lives(const struct connection *c)
{
    return c->is_open && c->data.from->life == c->from_life;
}

static bool receiver_lives(const struct connection *c)
{
    return c->is_open && c->data.to->life == c->to_life;
}

static void on_probe(struct world *w, void *ctx);

static bool is_receiving(const struct connection *c)
{
    return c->is_open && (c->data.partial.len > 0 || reassembly_is_partial(&c->reassembly));
}

static bool is_transferring(const struct server *n)
{
    const struct streams *s = n->world->streams;

    for (uint32_t other = 0; other < SIM_NODES_MAX; other++) {
        const struct connection *out = &s->connections[n->id - 1][other];

        if (out->is_open && !pacer_is_idle(&out->pacer)) return true;
        if (is_receiving(&s->connections[other][n->id - 1])) return true;
    }
    return false;
}

static void probe(struct connection *c, bool is_first)
{
    struct server *n = c->data.from;

    if (is_first || (!n->frozen && !is_transferring(n)))
        pacer_probe(&c->pacer, node_time(n).now_ms, &n->world->streams->out);
    pipe_flush(c, &c->data);
    plan(c, &c->data, 1000 * PACER_PROBE_MS, on_probe);
}

static void on_probe(struct world *w, void *ctx)
{
    struct connection_event *e = ctx;

    (void) w;
    if (e->epoch == e->connection->epoch && sender_lives(e->connection))
        probe(e->connection, false);
    free(e);
}

/* Returns NULL if the server cannot be reached. */
static struct connection *connection_to(struct server *from, uint32_t id)
{
    struct world *w = from->world;
    struct connection *c = &w->streams->connections[from->id - 1][id - 1];
    struct server *to = &w->nodes[id - 1];

    if (sender_lives(c) && receiver_lives(c)) return c;
    connection_close(c);
    if (!to->up || to->founding != from->founding || w->cut[from->id - 1][id - 1]) {
        return NULL;
    }
    *c = (struct connection){ .is_open = true,
                              .epoch = c->epoch,
                              .from_life = from->life,
                              .to_life = to->life,
                              .from = { from->id, from->incarnation },
                              .to = { to->id, to->incarnation },
                              .data = { .from = from, .to = to },
                              .receipts = { .from = to, .to = from } };
    list_init(&c->data.segments);
    list_init(&c->receipts.segments);
    pacer_init(&c->pacer);
    probe(c, true);
    return c;
}

/* --- receiving, as in core/server/peers/inlet.c and link.c --- */

static bool on_body(void *ctx, struct bytes body)
{
    struct connection *c = ctx;
    struct server *n = c->data.to;
    struct bytes frame;
    const enum reassembly_result result = reassembly_take(&c->reassembly, body, &frame);

    if (result == REASSEMBLY_PENDING) return true;
    if (result == REASSEMBLY_INVALID ||
        !replica_receive(n->replica, node_time(n), c->from, frame)) {
        broken(n->world, "node %u rejects a frame of node %u", n->id, c->from.id);
    }
    return !n->dying;
}

static void report_progress(struct connection *c)
{
    struct server *n = c->data.to;

    if (reassembly_owes_receipt(&c->reassembly))
        reassembly_put_receipt(&c->reassembly, &n->world->streams->out);
    pipe_flush(c, &c->receipts);
    if (is_receiving(c)) replica_peer_active(n->replica, node_time(n), c->from);
}

static bool on_receipt(void *ctx, struct bytes body)
{
    struct connection *c = ctx;
    struct server *n = c->data.from;
    const struct replica_time time = node_time(n);
    const bool transfers = pacer_delay(&c->pacer, time.now_ms).backlog_ms > 0;
    uint64_t position;

    if (!piece_read_receipt(body, &position) ||
        !pacer_take_receipt(&c->pacer, time.now_ms, position, &n->world->streams->out)) {
        broken(n->world, "node %u rejects a receipt of node %u", n->id, c->to.id);
    }
    pipe_flush(c, &c->data);
    if (transfers) replica_peer_active(n->replica, time, c->to);
    return true;
}

static void take_segment(struct connection *c, struct pipe *p)
{
    static const size_t body_max = FRAME_BYTES_MAX;
    struct segment *s = LIST_FIRST(&p->segments, struct segment, member);
    const bool is_data = p == &c->data;

    list_remove(&s->member);
    if (!wire_feed(&p->partial, bytes_of(s->bytes, s->len), &body_max,
                   is_data ? on_body : on_receipt, c)) {
        broken(p->to->world, "node %u receives a damaged stream", p->to->id);
    }
    if (is_data && !p->to->dying) report_progress(c);
    node_soon(p->to);
    free(s);
}

/* Each event takes the oldest segment, so a pause of the receiver reorders nothing. */
static void on_segment(struct world *w, void *ctx)
{
    struct connection_event *e = ctx;
    struct connection *c = e->connection;
    struct pipe *p = e->pipe;

    if (e->epoch == c->epoch) {
        if (node_defers(p->to, on_segment, e)) return;
        const bool lives = p == &c->data ? receiver_lives(c) : sender_lives(c);

        if (lives && !w->cut[p->from->id - 1][p->to->id - 1]) {
            take_segment(c, p);
        } else {
            connection_close(c);
        }
    }
    free(e);
}

/* --- the interface --- */

void streams_init(struct world *w)
{
    w->streams = mem_zalloc(sizeof *w->streams);
}

void streams_fini(struct world *w)
{
    for (uint32_t from = 0; from < SIM_NODES_MAX; from++) {
        for (uint32_t to = 0; to < SIM_NODES_MAX; to++)
            connection_close(&w->streams->connections[from][to]);
    }
    buf_fini(&w->streams->out);
    free(w->streams);
}

void streams_send(struct server *from, uint32_t to, struct bytes frame)
{
    struct connection *c = connection_to(from, to);

    if (c == NULL) return;
    pacer_send(&c->pacer, node_time(from).now_ms, frame, &from->world->streams->out);
    pipe_flush(c, &c->data);
}

struct link_delay streams_delay(void *ctx, uint32_t to)
{
    struct server *n = ctx;
    const struct options *o = &n->world->options;
    struct connection *c = o->link_kbit == 0 || to > o->nodes ? NULL : connection_to(n, to);

    if (c == NULL) return (struct link_delay){ 0 };
    return pacer_delay(&c->pacer, node_time(n).now_ms);
}

nodes_set streams_congested(void *ctx)
{
    const struct server *n = ctx;
    nodes_set congested = 0;

    for (uint32_t id = 1; id <= n->world->options.nodes; id++) {
        const struct connection *c = &n->world->streams->connections[n->id - 1][id - 1];

        if (sender_lives(c) && pacer_is_congested(&c->pacer)) congested |= node_bit(id);
    }
    return congested;
}

uint64_t streams_carried(const struct world *w, uint32_t from, uint32_t to)
{
    return w->streams->links[from - 1][to - 1].carried;
}
