#include "cli/common/broadcast.h"

#include <stdio.h>

#include "cli/common/fields.h"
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

    p->next = field_uint(result, "next");
    p->fn(p->ctx, result);
}

struct broadcast {
    enum method method;
    remote_result_fn fn;
    void *ctx;
    bool optional; /* a denial is expected, and servers need not record it */
    int code;      /* the most informative failure so far */
    char message[512];
};

static int ask_page(struct remote *remote, const struct broadcast *b,
                    struct answer_page *page)
{
    struct client_request request = { .method = b->method };
    struct buf options = { 0 };

    if (page->next != 0) {
        pack_cstr(&options, "after");
        pack_uint(&options, page->next);
        request.options_count++;
    }
    if (b->optional) {
        pack_cstr(&options, "optional");
        pack_bool(&options, true);
        request.options_count++;
    }
    request.options = buf_bytes(&options);
    page->next = 0;
    const int code = remote_ask(remote, &request, ASK_MS, take_page, page);

    buf_fini(&options);
    return code;
}

/* Returns false, and notes the reason in `b`, if the server gave no complete result. */
static bool ask_server(const struct server *server, struct broadcast *b)
{
    struct answer_page page = { .fn = b->fn, .ctx = b->ctx };
    struct remote remote;

    remote_open_one(&remote, server, ASK_MS);
    int code = ask_page(&remote, b, &page);

    while (code == 0 && page.next != 0) code = ask_page(&remote, b, &page);
    if (code != 0 && (b->code == 0 || b->code == ERR_UNREACHABLE)) {
        b->code = code;
        snprintf(b->message, sizeof b->message, "%.500s", remote.message);
    }
    remote_close(&remote);
    return code == 0;
}

static int ask_all(struct cluster *c, const struct options *o, struct broadcast *b)
{
    int answered = 0;

    (void) probe_all(c->probes, &c->servers,
                     o->timeout_ms < ASK_MS ? o->timeout_ms : ASK_MS);
    for (size_t i = 0; i < c->servers.count; i++) {
        if (c->probes[i].node != 0) answered += ask_server(&c->servers.at[i], b);
    }
    return answered;
}

/* Warns only once, because some commands send several broadcasts. */
static void warn_about_credentials(const struct options *o, const struct cluster *c)
{
    static bool warned;
    size_t count = 0;

    for (size_t i = 0; i < c->servers.count; i++)
        count += c->probes[i].rejection == ERR_TLS_REQUIRED;
    if (count == 0 || warned) return;
    warned = true;
    report_note(o->command,
                "this command has no credentials for %zu of the %zu servers, so the "
                "result is incomplete; " PROBE_CREDENTIALS_ADVICE,
                count, c->servers.count);
}

int broadcast_request(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx)
{
    static struct cluster c;
    struct broadcast b = { .method = method, .fn = fn, .ctx = ctx };
    const int status = read_servers(o, &c);

    if (status != 0) return status;
    const int answered = ask_all(&c, o, &b);

    if (answered > 0) warn_about_credentials(o, &c);
    /* Fail if any server denied the request, because the result would be incomplete. */
    if (answered > 0 && b.code != ERR_NOT_PERMITTED) return 0;
    return b.code != 0 ? report_error(o->command, b.code, b.message)
                       : probe_report_failure(o->command, c.probes, &c.servers);
}

int broadcast_receive(const struct options *o, enum method method, remote_result_fn fn,
                      void *ctx)
{
    static struct cluster c;
    struct broadcast b = {
        .method = method, .fn = fn, .ctx = ctx, .optional = method == METHOD_SESSION_LIST
    };
    char why[300];

    if (remote_servers(o->servers, &c.servers, why, sizeof why) != 0) return -1;
    return ask_all(&c, o, &b);
}

int broadcast_open_leader(const struct options *o, struct remote *remote)
{
    static struct cluster c;
    size_t answered = 0;
    int leader, status = read_servers(o, &c);

    if (status != 0) return status;
    leader = probe_await_leader(c.probes, &c.servers, o->timeout_ms, &answered);
    if (answered == 0) return probe_report_failure(o->command, c.probes, &c.servers);
    if (leader < 0) return probe_report_no_leader(o->command, c.probes, &c.servers);
    remote_open_one(remote, &c.servers.at[leader], ASK_MS);
    return 0;
}
