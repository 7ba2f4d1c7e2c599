#include "core/server/clients/mirror_leases.h"

#include <inttypes.h>

#include "core/base/errors.h"
#include "core/base/escape.h"
#include "core/base/log.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/read_auth.h"
#include "core/server/net/address.h"

enum { LOG_PERIOD_MS = 10000, LOG_LINES_MAX = 10 };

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
        *why = "cannot grant a mirror lease, because the watch does not exist or the "
               "user's permissions have changed: register the watch again and reload the "
               "mirrored data";
        return ERR_LAGGED;
    }
    if (spec->what != WATCH_TREE || spec->once) {
        *why = "a mirror lease requires a recursive watch that does not have the option "
               "`once`";
        return ERR_BAD_PARAMS;
    }
    *why = "a mirror lease requires the `read` permission on the watched path";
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
    *why = code == ERR_CONFIG
               ? "linearizable mirrors are not enabled for this path: run "
                 "`tidelock mirror enable`"
               : "this connection has reached its limit of 1024 leases for mirrors: use "
                 "fewer mirrors, each covering a larger subtree";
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

/* --- warnings about recalls that delayed a write --- */

static bool may_log(struct service *s)
{
    if (uv_now(s->loop) >= s->recall_log.period_ends_ms) {
        s->recall_log.period_ends_ms = uv_now(s->loop) + LOG_PERIOD_MS;
        s->recall_log.lines = 0;
    }
    return s->recall_log.lines++ < LOG_LINES_MAX;
}

/* Appends key="value". The value is a user's text, and cannot forge a field or a line. */
static void put_field(struct buf *line, const char *key, struct bytes value)
{
    const struct escaped_text escaped = escape_text(value);

    buf_printf(line, " %s=\"", key);
    for (const char *at = escaped.text; *at != '\0'; at++) {
        if (*at == '"' || *at == '\\') buf_put_u8(line, '\\');
        buf_put_u8(line, (uint8_t) *at);
    }
    buf_put_u8(line, '"');
}

static void warn(const char *message, const char *text, struct buf *fields)
{
    log_line(LOG_WARN, "clients", "msg=\"%s\"%.*s text=\"%s\"", message, (int) fields->len,
             (const char *) fields->ptr, text);
    buf_fini(fields);
}

/* A waiting write may change the table of subtrees, but only after these leases have expired. */
static void log_overdue_clients(struct service *s, struct mirror_holders *h)
{
    struct lease_client *client;
    uint32_t subtree;

    while ((client = holders_next_overdue(h, &subtree)) != NULL) {
        struct conn *c = CONTAINER_OF(client, struct conn, leases);
        char address[ADDRESS_TEXT_MAX];
        struct buf fields = { 0 };

        if (!may_log(s)) continue;
        address_of_caller(&c->stream, address);
        if (subtree < h->subtrees.count)
            put_field(&fields, "subtree", buf_bytes(&h->subtrees.at[subtree].path));
        put_field(&fields, "client", bytes_str(c->name));
        put_field(&fields, "address", bytes_str(address));
        put_field(&fields, "user", bytes_str(c->who.name));
        warn("a client did not acknowledge the recall of its mirror lease",
             "the server asked the client to release its lease before a write, but got no "
             "reply. Check whether the client is paused or disconnected",
             &fields);
    }
}

static void log_timeout(struct service *s)
{
    const struct resolver *r = driver_resolver(s->driver);
    const struct recall_timeout *last = recalls_last_timeout(r);
    const char *separator = " servers=";
    struct buf fields = { 0 };

    if (last == NULL || recalls_counts(r).timeouts == s->recall_log.timeouts) return;
    s->recall_log.timeouts = recalls_counts(r).timeouts;
    if (!may_log(s)) return;
    put_field(&fields, "subtree", buf_bytes(&last->subtree));
    buf_printf(&fields, " waited_ms=%" PRIu64, last->waited_ms);
    for (uint32_t id = 1; id <= NODES_MAX; id++) {
        if ((last->servers & node_bit(id)) == 0) continue;
        buf_printf(&fields, "%s%" PRIu32, separator, id);
        separator = ",";
    }
    warn("a write waited for a mirror lease to expire",
         "a lease was not released in time. To find the cause, see the logs of the servers "
         "in the `servers` field",
         &fields);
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
    if (s->driver == NULL) return;
    log_overdue_clients(s, holders_of(s));
    log_timeout(s);
}
