#include "core/server/admin/api_sessions.h"

#include "core/base/check.h"
#include "core/resolver/inspect.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_list.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/protocol.h"
#include "core/server/clients/watches.h"
#include "core/session/session.h"

enum { CLIENT_SESSIONS_MAX = 8 };

struct api_listing {
    struct api_list list;
    struct recipe_viewer viewer;
};

void api_put_session(struct buf *out, const struct api_request *q, uint64_t session)
{
    json_id(out, "session", session);
    json_text(out, "user", session_user(driver_view(q->admin->driver), session));
    buf_put_uint(q->sessions, session);
}

/* --- /api/waiting --- */

static void put_waiting(void *ctx, const struct waiting_call *w)
{
    struct api_listing *to = ctx;
    struct reader paths = reader_of(buf_bytes(&w->paths));
    struct buf name = { 0 }, *out = to->list.out;

    if (api_list_skips(&to->list)) return;
    buf_printf(&name, "%.*s.%.*s", (int) w->recipe.len, (const char *) w->recipe.ptr,
               (int) w->function.len, (const char *) w->function.ptr);
    api_list_row_begin(&to->list);
    json_text(out, "function", buf_bytes(&name));
    json_number(out, "since_ms", w->since_ms);
    if (reader_left(&paths) > 0) {
        json_text(out, "path",
                  viewer_path(&to->viewer, read_bytes(&paths, SIZE_MAX), SIZE_MAX));
    }
    api_put_session(out, to->list.q, w->session);
    api_list_row_end(&to->list);
    buf_fini(&name);
}

void api_waiting(struct buf *out, const struct api_request *q)
{
    struct api_listing to = { .viewer = login_viewer(q->admin, q->login) };

    api_list_begin(&to.list, q, out, "calls");
    const size_t max = api_list_position(&to.list) + API_LIST_EXAMINED_MAX;

    api_list_end_of(&to.list, resolver_list_waiting(driver_resolver(q->admin->driver), NULL,
                                                    max, put_waiting, &to));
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
}

void api_clients(struct buf *out, const struct api_request *q)
{
    struct api_list list;
    uint64_t count = 0;

    api_list_begin(&list, q, out, "clients");
    LIST_EACH(at, &q->admin->service->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);

        if (c->closing) continue;
        count++;
        if (api_list_skips(&list)) continue;
        api_list_row_begin(&list);
        put_client(out, q->admin, c);
        api_list_row_end(&list);
    }
    api_list_end_of(&list, count);
}
