/* moving.c -- what a client needs to measure its server, and to leave it for a nearer one. */
#include "core/base/check.h"
#include "core/client/protocol/inside.h"

struct client_server client_core_server(const struct client_core *c)
{
    return (struct client_server){ .cluster = c->cluster,
                                   .founding = c->founding,
                                   .recoveries = c->recoveries,
                                   .is_ready = c->server_is_ready,
                                   .may_have_nearer = c->may_have_nearer };
}

bool client_core_can_ping(const struct client_core *c)
{
    return c->stage == CLIENT_READY && !c->control_asked[CONTROL_PING];
}

void client_core_ping(struct client_core *c, uint64_t now_ms)
{
    CHECK(client_core_can_ping(c));
    control_begin(c, now_ms, CONTROL_PING, METHOD_PING);
    pack_array(&c->out, 0);
}

static bool can_be_repeated(const struct kept_request *r)
{
    return !r->write && (r->method == METHOD_GET || r->method == METHOD_STAT ||
                         r->method == METHOD_CHILDREN || r->method == METHOD_QUERY);
}

bool client_core_can_move(const struct client_core *c, uint64_t now_ms)
{
    if (c->closing || c->control_asked[CONTROL_OPEN] || client_core_jeopardy(c, now_ms)) {
        return false;
    }
    LIST_EACH(at, &c->others)
    {
        const struct kept_request *r = CONTAINER_OF(at, struct kept_request, link);

        if (r->sent && !can_be_repeated(r)) return false;
    }
    LIST_EACH(at, &c->watches)
    {
        const struct kept_watch *w = CONTAINER_OF(at, struct kept_watch, link);

        if (w->wish.snapshot && !w->whole) return false;
    }
    return true;
}
