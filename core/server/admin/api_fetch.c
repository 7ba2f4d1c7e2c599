#include "core/server/admin/api_fetch.h"

#include "core/server/admin/api.h"
#include "core/server/admin/api_fields.h"
#include "core/server/admin/api_history.h"
#include "core/server/admin/note_kinds.h"
#include "core/server/peers/notes.h"

enum { ASK_AGAIN = 0 }; /* in place of a status: the server is busy, or does not lead */

/* --- the leader --- */

static int fail(struct buf *body, int status, const char *error)
{
    buf_put_u8(body, '{');
    return api_fail(body, status, error);
}

static int answer_for(const struct admin *a, uint64_t key, const struct http_request *r,
                      struct buf *body, struct buf *sessions)
{
    const struct login login = login_of_peer(a, key);

    if (login.status != 200) return fail(body, login.status, login.why);
    return api_answer(&(struct api_request){ a, r, &login, sessions }, body);
}

void api_fetch_respond(struct admin *a, uint32_t from, struct bytes request)
{
    struct reader in = reader_of(request);
    const uint64_t number = read_uint(&in), key = read_uint(&in), began_ns = uv_hrtime();
    struct http_request r = { .path = read_bytes(&in, HTTP_HEAD_BYTES_MAX) };
    struct buf note = { 0 }, body = { 0 }, sessions = { 0 };

    r.query = read_bytes(&in, HTTP_HEAD_BYTES_MAX);
    if (in.bad) return;
    const bool is_named =
        api_named_server(&(struct api_request){ .admin = a, .http = &r }) != 0;
    const bool can =
        (is_named || driver_status(a->driver).serving) && !admin_slice_is_spent(a);

    buf_put_u8(&note, NOTE_API_RESPONSE);
    buf_put_uint(&note, number);
    buf_put_uint(&note,
                 can ? (uint64_t) answer_for(a, key, &r, &body, &sessions) : ASK_AGAIN);
    buf_put_bytes(&note, buf_bytes(&sessions));
    buf_put_bytes_raw(&note, buf_bytes(&body));
    peer_notes_send(driver_peers(a->driver), node_bit(from), buf_bytes(&note));
    buf_fini(&note);
    buf_fini(&body);
    buf_fini(&sessions);
    admin_spend(a, uv_hrtime() - began_ns);
}

/* --- the server that got the request --- */

static void ask_server(struct api_fetch *f, struct admin *a, const struct api_request *q,
                       uint32_t server)
{
    struct buf note = { 0 };

    f->asked = server;
    f->number = ++a->lookups;
    buf_put_u8(&note, NOTE_API_REQUEST);
    buf_put_uint(&note, f->number);
    buf_put_uint(&note, q->login->who.key);
    buf_put_bytes(&note, q->http->path);
    buf_put_bytes(&note, q->http->query);
    peer_notes_send(driver_peers(a->driver), node_bit(server), buf_bytes(&note));
    buf_fini(&note);
}

void api_fetch_receive(struct api_fetch *f, uint32_t from, struct bytes response)
{
    struct reader in = reader_of(response);

    if (read_uint(&in) != f->number || from != f->asked) return;
    const uint64_t status = read_uint(&in);
    const struct bytes sessions = read_bytes(&in, SIZE_MAX);

    f->asked = 0;
    if (in.bad || status == ASK_AGAIN || reader_left(&in) == 0) return;
    f->status = (int) status;
    buf_put_bytes_raw(&f->sessions, sessions);
    buf_put_bytes_raw(&f->body, read_raw(&in, reader_left(&in)));
}

static void run_route(struct api_fetch *f, struct admin *a, const struct api_request *q)
{
    const struct replica_status r = driver_status(a->driver);
    const uint32_t named = api_named_server(q), server = named != 0 ? named : r.leader;

    if ((named != 0 ? named == a->config->id : r.serving) || !api_needs_leader(q)) {
        f->asked = 0;
        f->status = api_answer(q, &f->body);
    } else if (server == 0) {
        f->asked = 0;
        f->status =
            fail(&f->body, 503, "only the leader has this data, and there is no leader");
    } else if (server != f->asked && server != a->config->id) {
        ask_server(f, a, q, server);
    }
}

bool api_fetch_advance(struct api_fetch *f, struct admin *a, const struct http_request *r,
                       const struct login *login)
{
    const struct api_request q = { a, r, login, &f->sessions };
    struct member_sets sets;

    if (f->history == NULL) f->history = api_history_new(&q);
    if (f->history != NULL) return api_history_is_done(f->history);
    if (f->status == 0) run_route(f, a, &q);
    if (f->status == 0) return false;
    if (f->lookup.number == 0) {
        cluster_health_members(&a->cluster, &sets);
        session_lookup_start(&f->lookup, a->service, ++a->lookups, buf_bytes(&f->sessions),
                             sets.responding);
    }
    return f->lookup.pending == 0;
}

static void put_clients(struct buf *out, const struct api_fetch *f, const struct admin *a)
{
    struct reader sessions = reader_of(buf_bytes(&f->sessions));
    struct session_client client;

    json_key(out, "clients_of");
    buf_put_u8(out, '[');
    while (reader_left(&sessions) > 0 && !sessions.bad) {
        if (!session_lookup_find(&f->lookup, a->service, read_uint(&sessions), &client))
            continue;
        json_item(out);
        json_id(out, "session", client.session);
        json_text(out, "name", bytes_str(client.name));
        json_text(out, "address", bytes_str(client.address));
        json_number(out, "server", client.server);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

int api_fetch_answer(struct api_fetch *f, const struct admin *a,
                     const struct http_request *r, const struct login *login,
                     struct buf *body)
{
    const struct api_request q = { a, r, login, &f->sessions };
    int status = f->status;

    if (login->status != 200) {
        status = fail(body, login->status, login->why);
    } else if (f->history != NULL) {
        status = api_history_answer(f->history, &q, body);
    } else if (status != 0) {
        buf_put_bytes_raw(body, buf_bytes(&f->body));
        if (f->sessions.len > 0) put_clients(body, f, a);
    } else if (!api_needs_leader(&q)) {
        status = api_answer(&q, body);
    } else {
        status = fail(body, 503,
                      api_named_server(&q) != 0
                          ? "that server did not respond"
                          : "only the leader has this data, and it did not respond");
    }
    buf_put_text(body, "}\n");
    return status;
}

void api_fetch_fini(struct api_fetch *f)
{
    api_history_free(f->history);
    session_lookup_fini(&f->lookup);
    buf_fini(&f->body);
    buf_fini(&f->sessions);
    *f = (struct api_fetch){ 0 };
}
