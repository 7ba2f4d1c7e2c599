#include "core/server/admin/api_sessions.h"

#include "core/base/check.h"
#include "core/resolver/inspect.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/lock_holders.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/watches.h"
#include "core/session/session.h"

enum { CALLS_MAX = 200, CLIENTS_MAX = 500, CLIENT_SESSIONS_MAX = 8 };
static_assert((int) LOCK_HOLDERS_SCAN_MAX <= (int) LOOKUP_SESSIONS_MAX,
              "one lookup covers a page");

struct api_listing {
    struct buf *out;
    const struct api_request *q;
    struct recipe_viewer viewer;
};

static void put_session(struct buf *out, const struct api_request *q, uint64_t session)
{
    struct session_client client;

    json_id(out, "session", session);
    json_text(out, "user", session_user(driver_view(q->admin->driver), session));
    if (!session_lookup_find(q->lookup, q->admin->service, session, &client)) return;
    json_text(out, "client", bytes_str(client.name));
    json_text(out, "address", bytes_str(client.address));
    json_number(out, "server", client.server);
}

/* --- /api/holds --- */

static void put_hold(void *ctx, const struct lock_hold *h)
{
    const struct api_listing *to = ctx;

    json_item(to->out);
    json_text(to->out, "kind", bytes_str(h->kind));
    json_text(to->out, "path", viewer_path(&to->viewer, h->path, SIZE_MAX));
    json_id(to->out, "token", h->token);
    json_number(to->out, "since_ms", h->since_ms);
    json_number(to->out, "waiting", (int64_t) h->waiting);
    put_session(to->out, to->q, h->session);
    buf_put_u8(to->out, '}');
}

/* Returns true if there is another page, which starts after `at`. */
static bool each_hold(const struct api_request *q, struct buf *at, lock_holder_fn fn,
                      void *ctx)
{
    api_cursor_read(http_raw_value(q->http, "after"), at);
    if (at->len > 0 && at->ptr[0] != 'e') buf_clear(at);
    return lock_holders_each(driver_view(q->admin->driver), at, fn, ctx);
}

void api_holds(struct buf *out, const struct api_request *q)
{
    struct api_listing to = { out, q, login_viewer(q->admin, q->login) };
    struct buf at = { 0 };

    json_key(out, "holds");
    buf_put_u8(out, '[');
    const bool more = each_hold(q, &at, put_hold, &to);

    buf_put_u8(out, ']');
    if (more) api_cursor_put(out, buf_bytes(&at));
    buf_fini(&at);
}

static void add_holder(void *ctx, const struct lock_hold *h)
{
    buf_put_uint(ctx, h->session);
}

void api_holds_sessions(struct buf *sessions, const struct api_request *q)
{
    struct buf at = { 0 };

    (void) each_hold(q, &at, add_holder, sessions);
    buf_fini(&at);
}

/* --- /api/waiting --- */

static void put_waiting(void *ctx, const struct waiting_call *w)
{
    const struct api_listing *to = ctx;
    struct reader paths = reader_of(buf_bytes(&w->paths));
    struct buf name = { 0 };

    const struct bytes path =
        reader_left(&paths) > 0 ? read_bytes(&paths, SIZE_MAX) : (struct bytes){ 0 };

    buf_put_bytes_raw(&name, w->recipe);
    buf_put_u8(&name, '.');
    buf_put_bytes_raw(&name, w->function);
    json_item(to->out);
    json_text(to->out, "function", buf_bytes(&name));
    json_number(to->out, "since_ms", w->since_ms);
    if (path.len > 0) json_text(to->out, "path", viewer_path(&to->viewer, path, SIZE_MAX));
    put_session(to->out, to->q, w->session);
    buf_put_u8(to->out, '}');
    buf_fini(&name);
}

void api_waiting(struct buf *out, const struct api_request *q)
{
    struct api_listing to = { out, q, login_viewer(q->admin, q->login) };

    json_key(out, "calls");
    buf_put_u8(out, '[');
    const uint64_t count = resolver_list_waiting(driver_resolver(q->admin->driver), NULL,
                                                 CALLS_MAX, put_waiting, &to);

    buf_put_u8(out, ']');
    json_number(out, "count", (int64_t) count);
}

static void add_waiter(void *ctx, const struct waiting_call *w)
{
    buf_put_uint(ctx, w->session);
}

void api_waiting_sessions(struct buf *sessions, const struct api_request *q)
{
    (void) resolver_list_waiting(driver_resolver(q->admin->driver), NULL, CALLS_MAX,
                                 add_waiter, sessions);
}

/* --- /api/clients: the page computes rates from two responses --- */

static void put_session_ids(struct buf *out, const struct conn *c)
{
    int count = 0;

    json_key(out, "session_ids");
    buf_put_u8(out, '[');
    LIST_EACH(at, &c->sessions)
    {
        if (count == CLIENT_SESSIONS_MAX) break;
        buf_printf(
            out, "%s\"%llu\"", count++ > 0 ? "," : "",
            (unsigned long long) CONTAINER_OF(at, struct attachment, by_conn)->session);
    }
    buf_put_u8(out, ']');
}

static void put_client(struct buf *out, const struct admin *a, struct conn *c)
{
    char address[ADDRESS_TEXT_MAX];

    address_of_caller(&c->stream, address);
    json_item(out);
    json_number(out, "number", (int64_t) c->number);
    json_text(out, "name", bytes_str(c->name));
    json_text(out, "user", bytes_str(c->who.name));
    json_text(out, "address", bytes_str(address));
    json_text(out, "wire", bytes_str(c->wire->name));
    json_number(out, "connected_ms", (int64_t) (uv_now(a->loop) - c->opened_ms));
    json_number(out, "requests", (int64_t) c->asked_count);
    json_number(out, "work", (int64_t) conn_spent_us(c));
    json_number(out, "sent_bytes", (int64_t) c->out.written);
    json_number(out, "unread_bytes", (int64_t) out_queued(&c->out));
    json_number(out, "watches", (int64_t) watches_count(c));
    json_number(out, "sessions", c->sessions_count);
    put_session_ids(out, c);
    buf_put_u8(out, '}');
}

void api_clients(struct buf *out, const struct api_request *q)
{
    const struct admin *a = q->admin;
    int count = 0;

    json_key(out, "clients");
    buf_put_u8(out, '[');
    LIST_EACH(at, &a->service->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        if (!c->closing && count++ < CLIENTS_MAX) put_client(out, a, c);
    }
    buf_put_u8(out, ']');
    json_number(out, "count", count);
}
