#include "core/server/clients/mirror_leases.h"

#include "core/base/errors.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/read_auth.h"

struct lease_job { /* a job's body */
    uint64_t watch;
    struct lease_ticket ticket;
};

static struct mirror_holders *holders_of(const struct service *s)
{
    return s->driver == NULL ? NULL : driver_mirror_holders(s->driver);
}

static struct lease_job *lease_job_of(struct job *j)
{
    return (struct lease_job *) (void *) j->body.ptr;
}

static bool watch_of(struct job *j, struct watch_spec *spec)
{
    return watch_describe(&j->conn->service->feed.watches, (uint64_t) (uintptr_t) j->conn,
                          lease_job_of(j)->watch, spec);
}

/* --- granting --- */

void job_build_lease(struct job *j, uint64_t watch)
{
    const struct lease_job body = { .watch = watch };

    j->class = JOB_READ;
    j->kind = JOB_LEASES;
    buf_put(&j->body, &body, sizeof body);
}

void leases_ask(struct job *j)
{
    struct mirror_holders *h = holders_of(j->conn->service);
    struct watch_spec spec;

    if (h != NULL && watch_of(j, &spec))
        lease_job_of(j)->ticket = holders_take_ticket(h, spec.path);
}

static int check_watch(struct job *j, struct watch_spec *spec, const char **why)
{
    if (!watch_of(j, spec) || spec->since < conn_permissions_since(j->conn)) {
        *why = "the watch is not set, or the user's permissions have changed: load the "
               "mirror again";
        return ERR_LAGGED;
    }
    if (spec->what != WATCH_TREE || spec->once) {
        *why = "a lease requires a recursive watch without `once`";
        return ERR_BAD_PARAMS;
    }
    *why = "a lease requires the `read` permission on the path of the watch";
    return permission_check(conn_authorize(j->conn), PERMISSION_READ, spec->path)
               ? 0
               : ERR_NOT_PERMITTED;
}

int leases_grant(struct job *j, uint32_t *lease_ms, const char **why)
{
    const struct lease_job *body = lease_job_of(j);
    struct conn *c = j->conn;
    struct watch_spec spec;
    int code = check_watch(j, &spec, why);

    if (code != 0) return code;
    code = holders_grant(holders_of(c->service), &c->leases, body->watch, spec.path,
                         body->ticket, lease_ms);
    *why = code == ERR_CONFIG ? "linearizable mirrors are not enabled for this path: run "
                                "`tidelock mirror enable`"
                              : "this connection has reached its limit of 1024 leases: use "
                                "fewer, larger mirrors";
    return code;
}

/* --- releasing --- */

void leases_acknowledge(struct conn *c, uint64_t watch, uint64_t number)
{
    if (c->leases.count > 0)
        holders_acknowledge(holders_of(c->service), &c->leases, watch, number);
}

void leases_release(struct conn *c, uint64_t watch)
{
    if (c->leases.count > 0) holders_release(holders_of(c->service), &c->leases, watch);
}

void leases_disconnect(struct conn *c)
{
    if (c->leases.count > 0) holders_disconnect(holders_of(c->service), &c->leases);
}

/* --- recalling --- */

bool leases_again(struct service *s)
{
    const struct mirror_holders *h = holders_of(s);

    return h != NULL && h->due != 0;
}

void leases_turn(struct service *s)
{
    struct lease_recall recall;

    while (leases_again(s) && holders_next_recall(holders_of(s), &recall)) {
        struct conn *c = CONTAINER_OF(recall.client, struct conn, leases);

        if (conn_hears(c)) c->wire->recall(c, recall.watch, recall.number);
    }
}
