#include "tests/fuzz/cost/traffic.h"

#include "core/jute/ops.h"
#include "core/session/session.h"
#include "tests/fuzz/cost/cold_reads.h"
#include "tests/fuzz/cost/counters.h"
#include "tests/fuzz/cost/oracles.h"

enum {
    PIECE_BYTES = 65536, /* what a server reads at once */
    WINDOW_BYTES = 2 << 20,
    BATCH_BYTES = 200 << 20,
    SESSION_MS = 60000,
    QUIET_WORK = 300000, /* of idle servers, between two looks */
    QUIET_MS = 160,      /* longer than a user is delayed for a long request */
    PATIENCE_MS = 3000,
    CHEAP_WORK = 25000000,
    OVERDRAFT_WORK = 2000000000,
    WORK_PER_RETAINED_BYTE = 4,
};

struct client clients[CLIENTS];

static struct buf batches[CLIENTS];
static uint32_t servers_count;
static size_t delivered[CLIENTS]; /* bytes of each batch */
static int64_t work_since, until_ns, retained_before;

void traffic_start(uint32_t servers)
{
    servers_count = servers;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        clients[i] = (struct client){
            .protocol = i == CLIENT_ZOOKEEPER ? &ZOOKEEPER_GENERATOR : &MSGPACK_GENERATOR,
            .identity = i == CLIENT_ADMIN       ? IDENTITY_ADMIN
                        : i == CLIENT_NEIGHBOUR ? IDENTITY_BOB
                                                : IDENTITY_ANN,
            .server = i,
        };
    }
}

static int64_t retained_bytes(void)
{
    uint64_t known = cluster_disk_bytes();

    for (uint32_t i = 0; i < CLIENTS; i++) known += clients[i].in.cap + batches[i].cap;
    return counts[COUNTER_HEAP] - (int64_t) known;
}

void traffic_allow(int64_t work)
{
    work_since = counts[COUNTER_WORK];
    until_ns = counters_cpu_ns() + work;
    retained_before = retained_bytes();
}

bool traffic_is_promising(void)
{
    const int64_t grown = retained_bytes() - retained_before;

    return counts[COUNTER_WORK] - work_since <
           CHEAP_WORK + (grown > 0 ? WORK_PER_RETAINED_BYTE * grown : 0);
}

bool traffic_has_budget(void)
{
    return counters_cpu_ns() < until_ns && cluster_disk_bytes() < TRAFFIC_DISK_BYTES_MAX;
}

bool traffic_is_overdrawn(void)
{
    return counters_cpu_ns() > until_ns + OVERDRAFT_WORK;
}

bool traffic_has_room(const struct client *c)
{
    return traffic_has_budget() && c->batch->len < BATCH_BYTES / servers_count;
}

static void run(uint64_t us)
{
    cluster_run(us);
    for (uint32_t i = 0; i < CLIENTS; i++) client_receive(&clients[i]);
    oracles_check_memory(servers_count, retained_bytes(), false);
}

void traffic_wait(uint64_t ms)
{
    for (uint64_t waited = 0; waited < ms && traffic_has_budget(); waited += 20) run(20000);
}

static void settle(void)
{
    for (uint32_t ms = 0, quiet_ms = 0; ms < PATIENCE_MS && quiet_ms < QUIET_MS; ms += 4) {
        const int64_t before = counts[COUNTER_WORK];

        if (!traffic_has_budget()) return;
        run(4000);
        quiet_ms = counts[COUNTER_WORK] - before < QUIET_WORK ? quiet_ms + 4 : 0;
    }
}

/* The rest is dropped, with the connection, if the server stops reading. */
static void deliver(struct client *c, struct bytes rest)
{
    for (uint32_t stalled_ms = 0; rest.len > 0 && c->wire != NULL;) {
        const size_t len = rest.len < PIECE_BYTES ? rest.len : PIECE_BYTES;

        if (stalled_ms > PATIENCE_MS || !traffic_has_budget()) {
            client_close(c);
        } else if (wire_backlog(c->wire) > 0) {
            run(1000);
            stalled_ms++;
        } else {
            wire_send(c->wire, bytes_of(rest.ptr, len));
            rest = bytes_of(rest.ptr + len, rest.len - len);
            stalled_ms = 0;
            run(100);
        }
    }
}

static void connect_client(struct client *c)
{
    c->batch = NULL;
    client_connect(c, true);
    if (c->wire != NULL) wire_set_window(c->wire, WINDOW_BYTES);
    if (c->session == 0) run(200000); /* the user may be delayed */
}

/* The session of the handshake is too short for a step that takes long. */
void traffic_open_long_session(struct client *c)
{
    struct buf params = { 0 };

    pack_array(&params, 1);
    pack_map(&params, 1);
    pack_cstr(&params, "timeout_ms");
    pack_uint(&params, SESSION_MS);
    msgpack_send(c, METHOD_SESSION_OPEN, &params);
    settle();
}

static void renew(struct client *c)
{
    struct buf params = { 0 };

    if (c->protocol == &ZOOKEEPER_GENERATOR) {
        zookeeper_send_generated(c, JUTE_PING);
        return;
    }
    pack_array(&params, 1);
    pack_uint(&params, c->session);
    msgpack_send(c, METHOD_SESSION_RENEW, &params);
}

void traffic_begin(struct client *c)
{
    struct session s = { 0 };
    const bool has_session =
        c->session != 0 && session_read(cluster_view(), c->session, &s);

    if (!has_session) c->session = 0;
    if (!has_session || c->wire == NULL || c->needs_reset) connect_client(c);
    if (!has_session && c->protocol == &MSGPACK_GENERATOR) traffic_open_long_session(c);
    c->seq = has_session ? s.last : 0;
    c->batch = &batches[c - clients];
    buf_fini(c->batch);
    delivered[c - clients] = 0;
    renew(c);
}

void traffic_deliver(struct client *c)
{
    const size_t from = delivered[c - clients];

    delivered[c - clients] = c->batch->len;
    deliver(c, bytes_of(c->batch->ptr + from, c->batch->len - from));
}

void traffic_send(struct client *c)
{
    cold_reads_chill();
    traffic_deliver(c);
    settle();
}

void traffic_resend(struct client *c)
{
    c->server++;
    connect_client(c);
    c->batch = &batches[c - clients];
    delivered[c - clients] = 0;
    traffic_send(c);
}

void traffic_check_idle_memory(void)
{
    oracles_check_memory(servers_count, retained_bytes(), true);
}

void traffic_end(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++) {
        client_close(&clients[i]);
        buf_fini(&batches[i]);
    }
}
