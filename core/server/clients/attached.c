#include "core/server/clients/attached.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/server/clients/conn.h"
#include "core/server/net/counters.h"
#include "core/session/session.h"
#include "core/tree/grant_record.h"

static uint64_t hash_of(uint64_t session)
{
    return hash_u64(session, 0);
}

static struct attachment *find_as(const struct service *s, uint64_t session, bool auxiliary)
{
    if (s->attached.sessions.count == 0) return NULL;
    struct table_link *at = table_chain(&s->attached.sessions, hash_of(session));

    for (; at != NULL; at = at->next) {
        struct attachment *a = CONTAINER_OF(at, struct attachment, link);
        if (a->session == session && a->auxiliary == auxiliary) return a;
    }
    return NULL;
}

static struct attachment *find(const struct service *s, uint64_t session)
{
    return find_as(s, session, false);
}

/* The connection's attachment of either kind. It never has both. */
static struct attachment *find_on(const struct conn *c, uint64_t session)
{
    struct attachment *a = find(c->service, session);

    if (a == NULL || a->conn != c) a = find_as(c->service, session, true);
    return a != NULL && a->conn == c ? a : NULL;
}

static void add(struct conn *c, uint64_t session, uint64_t zxid, bool auxiliary)
{
    struct attachment *a = mem_alloc(sizeof *a);

    *a = (struct attachment){
        .conn = c, .session = session, .zxid = zxid, .auxiliary = auxiliary
    };
    list_push(auxiliary ? &c->auxiliaries : &c->sessions, &a->by_conn);
    table_add(&c->service->attached.sessions, &a->link, hash_of(session));
    *(auxiliary ? &c->auxiliaries_count : &c->sessions_count) += 1;
}

static void drop(struct attachment *a)
{
    table_remove(&a->conn->service->attached.sessions, &a->link);
    list_remove(&a->by_conn);
    *(a->auxiliary ? &a->conn->auxiliaries_count : &a->conn->sessions_count) -= 1;
    free(a);
}

static void drop_moved(struct attachment *a)
{
    struct conn *c = a->conn;

    if (conn_hears(c)) c->wire->moved(c, a->session);
    drop(a);
}

/* Nearly every connection has one session, which is found without hashing. */
bool attached_has(const struct conn *c, uint64_t session)
{
    if (c->sessions_count == 1)
        return LIST_FIRST(&c->sessions, struct attachment, by_conn)->session == session;
    const struct attachment *a = find(c->service, session);

    return a != NULL && a->conn == c;
}

struct conn *attached_conn(const struct service *s, uint64_t session)
{
    const struct attachment *a = find(s, session);

    return a == NULL ? NULL : a->conn;
}

bool attached_make_room(struct conn *c, bool auxiliary)
{
    if ((auxiliary ? c->auxiliaries_count : c->sessions_count) < CONN_SESSIONS_MAX) return true;
    LIST_EACH(at, auxiliary ? &c->auxiliaries : &c->sessions)
    {
        struct attachment *a = CONTAINER_OF(at, struct attachment, by_conn);

        if (!a->ended) continue;
        drop(a);
        return true;
    }
    return false;
}

bool attached_add(struct conn *c, uint64_t session, uint64_t zxid)
{
    struct attachment *a = find(c->service, session);

    if (a != NULL && a->conn == c) {
        a->zxid = zxid;
        return true;
    }
    if (!attached_make_room(c, false)) return false;
    if (a != NULL) drop_moved(a);
    a = find_on(c, session);
    const bool reports_deletes = a != NULL && a->reports_deletes;

    if (a != NULL) drop(a);
    add(c, session, zxid, false);
    if (reports_deletes) (void) attached_report_deletes(c, session);
    return true;
}

void attached_add_auxiliary(struct conn *c, uint64_t session)
{
    struct attachment *a = find_as(c->service, session, true);

    if (find_on(c, session) != NULL || !attached_make_room(c, true)) return;
    if (a != NULL) drop_moved(a);
    add(c, session, 0, true);
}

bool attached_is_auxiliary(const struct conn *c, uint64_t session)
{
    const struct attachment *a = find_on(c, session);

    return a != NULL && a->auxiliary;
}

/* The response to a renewal follows the output since the previous one. The kernel or a proxy may
 * hold all of that, so allow for the slowest link that clients support. */
static void allow_for_download(struct attachment *a)
{
    enum { BUFFERED_BYTES_MAX = 16 << 20, BYTES_PER_MS = 16 };
    const uint64_t output = a->conn->out.written + out_queued(&a->conn->out);
    const uint64_t ahead = output > a->renewed_at_byte ? output - a->renewed_at_byte : 0;

    a->download_ms = (uint32_t) (ahead < BUFFERED_BYTES_MAX ? ahead : BUFFERED_BYTES_MAX) / BYTES_PER_MS;
    a->renewed_at_byte = output;
}

/* The client still receives data, so it cannot tell that its requests are lost. Its renewal may
 * also await a response that the server or a slow link delays, which is no silence. */
void attached_end_silent_main(const struct conn *renewer, uint64_t session, uint64_t timeout_ms)
{
    enum { IN_FLIGHT_BYTES_MAX = 64 << 10 };
    struct attachment *a = find(renewer->service, session);

    if (a == NULL || !conn_hears(a->conn)) return;
    struct conn *c = a->conn;
    const uint64_t now_ms = uv_now(c->service->loop),
                   silent_ms = timeout_ms > CONN_SILENT_MS ? timeout_ms : CONN_SILENT_MS;

    if (c == renewer) {
        allow_for_download(a);
        return;
    }
    if (!c->reading || c->renewals > 0 || c->unread > IN_FLIGHT_BYTES_MAX) c->heard_ms = now_ms;
    if (now_ms - c->heard_ms <= silent_ms + a->download_ms) return;
    counters.conns_ended++;
    conn_end(c);
}

void attached_drop(struct conn *c, uint64_t session)
{
    struct attachment *a = find(c->service, session);

    if (a != NULL && a->conn == c) drop(a);
}

void attached_forget(struct conn *c)
{
    while (!list_empty(&c->sessions)) {
        drop(LIST_FIRST(&c->sessions, struct attachment, by_conn));
    }
    while (!list_empty(&c->auxiliaries)) {
        drop(LIST_FIRST(&c->auxiliaries, struct attachment, by_conn));
    }
}

void attached_elsewhere(struct service *s, uint64_t session, uint64_t zxid)
{
    struct attachment *a = find(s, session);

    if (a != NULL && a->zxid <= zxid) drop_moved(a);
}

void attached_count_close(struct conn *c, uint64_t session, bool begins)
{
    struct attachment *a = find_on(c, session);

    if (a != NULL && begins) a->closes++;
    else if (a != NULL && a->closes > 0) a->closes--;
}

bool attached_is_closing(const struct conn *c, uint64_t session)
{
    const struct attachment *a = find_on(c, session);

    return a != NULL && a->closes > 0;
}

/* The attachment stays, so that later requests fail with ERR_SESSION_EXPIRED. No limit of its user
 * counts it any more, so a server that has very many keeps only a few for each connection. */
static void report_end(struct service *s, const struct txn *t, struct attachment *a)
{
    struct session live;

    if (a == NULL || a->ended || session_read(driver_view(s->driver), t->session, &live)) return;
    struct conn *c = a->conn;

    a->ended = true;
    if (c->wire->ended != NULL && conn_hears(c) && !attached_is_closing(c, a->session))
        c->wire->ended(c, a->session);
    if (s->attached.sessions.count > RECORDS_MANY &&
        c->sessions_count + c->auxiliaries_count > CONN_RECORDS_MIN)
        drop(a);
}

bool attached_report_deletes(struct conn *c, uint64_t session)
{
    struct attachment *a = find_on(c, session);

    if (a != NULL) a->reports_deletes = true;
    return a != NULL;
}

/* The end of a session is reported once, and not for each of its nodes. */
static bool is_subscribed(const struct attachment *a)
{
    return a != NULL && a->reports_deletes && !a->ended && conn_hears(a->conn);
}

static void report_delete(const struct attachment *a, const struct txn *t,
                          const struct deleted_ephemeral *node)
{
    if (is_subscribed(a)) a->conn->wire->deleted(a->conn, node, t->session == node->owner);
}

static void report_deletes(struct service *s, const struct txn *t)
{
    const struct buf *deleted = &driver_queries(s->driver)->machine->deleted;
    struct deleted_ephemeral node;

    for (size_t at = 0; at < deleted->len; at += sizeof node) {
        memcpy(&node, deleted->ptr + at, sizeof node);
        report_delete(find(s, node.owner), t, &node);
        report_delete(find_as(s, node.owner, true), t, &node);
    }
}

static void report_stop(struct service *s, const struct op *op)
{
    const struct node record = { .data = op->data };
    struct bytes path;
    struct node n;

    if (!grant_record_holder(driver_view(s->driver), op->path, &record, &path, &n)) return;
    const struct deleted_ephemeral node = { n.owner, n.czxid, path };

    for (int auxiliary = 0; auxiliary < 2; auxiliary++) {
        const struct attachment *a = find_as(s, n.owner, auxiliary);

        if (is_subscribed(a)) a->conn->wire->stopping(a->conn, &node);
    }
}

/* G3 of core/tree/grant_record.h. */
static void report_stops(struct service *s, const struct txn *t, uint64_t zxid)
{
    const struct tree_tally *tally = &driver_queries(s->driver)->machine->tally;
    struct op op;

    if (tally->deadline_zxid < zxid || tally->internal_zxid < zxid) return;
    for (struct reader left = reader_of(t->ops); reader_left(&left) > 0;) {
        CHECK(op_decode_valid(&left, &op) == 0);
        if (op.kind == OP_CREATE && op.life == NODE_TTL) report_stop(s, &op);
    }
}

void attached_txn(struct service *s, const struct txn *t, uint64_t zxid)
{
    if (s->attached.sessions.count == 0) return;
    if (t->session != 0 && t->seq == 0) {
        report_end(s, t, find(s, t->session));
        report_end(s, t, find_as(s, t->session, true));
    }
    report_deletes(s, t);
    report_stops(s, t, zxid);
}
