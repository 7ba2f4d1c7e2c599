#include "cli/common/broadcast.h"

#include "cli/common/probe.h"
#include "cli/common/report.h"
#include "core/base/errors.h"

enum { ASK_MS = 2000 };

struct cluster {
    struct servers servers;
    struct probe probes[SERVERS_MAX];
};

/* Returns 0, or the exit status. */
static int read_servers(const struct options *o, struct cluster *c)
{
    char why[300];

    if (remote_servers(o->servers, &c->servers, why, sizeof why) == 0) return 0;
    return report_error(o->command, ERR_CONFIG, why);
}

struct answer_page {
    remote_result_fn fn;
    void *ctx;
    uint64_t next;
};

static void take_page(void *ctx, const msgpack_object *result)
{
    struct answer_page *p = ctx;

    p->next = rpc_uint(rpc_member(result, "next"), 0);
    p->fn(p->ctx, result);
}

/* False: it does not answer, or not this. */
static bool hear_one(const struct server *server, enum method method, remote_result_fn fn,
                     void *ctx)
{
    struct answer_page page = { .fn = fn, .ctx = ctx };
    struct buf options = { 0 };
    struct remote remote;
    int code;

    remote_open_one(&remote, server, ASK_MS);
    do {
        struct client_request request = { .method = method };
        buf_clear(&options);
        if (page.next != 0) {
            pack_cstr(&options, "after");
            pack_uint(&options, page.next);
            request.options = buf_bytes(&options);
            request.options_count = 1;
            page.next = 0;
        }
        code = remote_ask(&remote, &request, ASK_MS, take_page, &page);
    } while (code == 0 && page.next != 0);
    buf_fini(&options);
    remote_close(&remote);
    return code == 0;
}

static int hear(struct cluster *c, const struct options *o, enum method method,
                remote_result_fn fn, void *ctx)
{
    int answered = 0;

    (void) probe_all(c->probes, &c->servers,
                     o->timeout_ms < ASK_MS ? o->timeout_ms : ASK_MS);
    for (size_t i = 0; i < c->servers.count; i++) {
        if (c->probes[i].node != 0)
            answered += hear_one(&c->servers.at[i], method, fn, ctx);
    }
    return answered;
}

int broadcast_request(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx)
{
    static struct cluster c;
    const int status = read_servers(o, &c);

    if (status != 0) return status;
    return hear(&c, o, method, fn, ctx) > 0
               ? 0
               : report_error(o->command, ERR_UNREACHABLE, o->servers);
}

int broadcast_receive(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx)
{
    static struct cluster c;
    char why[300];

    if (remote_servers(o->servers, &c.servers, why, sizeof why) != 0) return -1;
    return hear(&c, o, method, fn, ctx);
}

int broadcast_open_leader(const struct options *o, struct remote *remote)
{
    static struct cluster c;
    size_t answered = 0;
    int leader, status = read_servers(o, &c);

    if (status != 0) return status;
    leader = probe_await_leader(c.probes, &c.servers, o->timeout_ms, &answered);
    if (leader < 0) {
        return report_error(o->command, answered == 0 ? ERR_UNREACHABLE : ERR_NO_QUORUM,
                            o->servers);
    }
    remote_open_one(remote, &c.servers.at[leader], ASK_MS);
    return 0;
}
