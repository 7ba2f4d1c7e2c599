#include "core/server/clients/http/writes.h"

#include <inttypes.h>

#include "core/server/clients/attached.h"
#include "core/server/clients/authenticate.h"
#include "core/session/lease.h"
#include "core/session/session.h"
#include "core/tls/digest.h"

enum {
    TTL_DEFAULT_MS = 30000,
    KEY_BYTES_MAX = 255,
    KEY_KEPT_MS = 300000, /* longer than a proxy's timeout and a client's backoff */
    WAIT_MS_MAX = 24 * 3600 * 1000,
};

struct lease_handle {
    uint64_t session;
    uint8_t secret[SESSION_SECRET_BYTES];
};

static bool read_handle(struct bytes text, struct lease_handle *h)
{
    if (!routes_read_number(bytes_cut(&text, '-'), &h->session) ||
        text.len != 2 * sizeof h->secret)
        return false;
    for (size_t i = 0; i < sizeof h->secret; i++) {
        const int high = hex_digit(text.ptr[2 * i]), low = hex_digit(text.ptr[2 * i + 1]);

        if (high < 0 || low < 0) return false;
        h->secret[i] = (uint8_t) (16 * high + low);
    }
    return true;
}

static struct kv_view *view_of(const struct exchange *x)
{
    return driver_view(x->conn->service->driver);
}

static uint64_t ttl_ms_of(const struct exchange *x)
{
    return exchange_number(x, PARAM_TTL, TTL_DEFAULT_MS);
}

/* No `ack` is ever sent, so the results stay for later attempts. */
static void put_seq(const struct exchange *x, struct buf *out, uint64_t seq)
{
    pack_cstr(out, "session");
    pack_uint(out, x->write.session);
    pack_cstr(out, "seq");
    pack_uint(out, seq);
}

static uint64_t seq_of_write(const struct exchange *x)
{
    return exchange_has(x, PARAM_KEY) ? 2 : 1;
}

void write_put_lease_call(struct buf *out, const char *function, struct bytes handle)
{
    pack_cstr(out, function);
    pack_map(out, 1);
    pack_cstr(out, "handle");
    pack_str(out, handle);
}

/* --- the lease that a call makes --- */

static void on_lease(struct exchange *x, msgpack_object *result)
{
    x->write.lease = rpc_member(result, "value");
    x->write.done(x, exchange_unpack(x, buf_bytes(&x->write.result)));
}

/* The client counts the time to live from its latest attempt. */
static void on_kept_earlier(struct exchange *x, msgpack_object *result)
{
    write_put_lease_call(exchange_request(x, METHOD_CALL, 2, on_lease), "_lease.renew",
                         rpc_bytes(rpc_member(rpc_member(result, "value"), "handle")));
    exchange_send(x);
}

static bool session_owns_nodes(const struct exchange *x)
{
    struct buf prefix = { 0 }, key = { 0 };
    bool owns = false;

    node_owner_prefix(&prefix, x->write.session);
    while (!owns && kv_next(view_of(x), buf_bytes(&prefix), &key)) {
        owns = !bytes_begin_with(node_owner_key_path(buf_bytes(&key)),
                                 BYTES_LIT(TREE_REQUEST_KEYS "/"));
    }
    buf_fini(&prefix);
    buf_fini(&key);
    return owns;
}

/* An error without a zxid leaves open whether the request was applied, and another attempt may
 * need the session. */
static bool is_final(const msgpack_object *error)
{
    return rpc_member(rpc_member(error, "details"), "zxid") != NULL;
}

static void close_unused_session(struct exchange *x)
{
    pack_uint(exchange_request(x, METHOD_SESSION_CLOSE, 1, NULL), x->write.session);
    exchange_send(x);
    x->write.session = x->renew_ms = 0;
}

/* A leader of 0.5.0 does not know `_lease`. */
static bool on_old_leader(struct exchange *x, int code, const msgpack_object *error)
{
    if (code == ERR_NO_RECIPE) problem_send_native(x, 503, error);
    return code == ERR_NO_RECIPE;
}

/* No client can release the grant. Its key is forgotten with it, as after a release. */
static bool on_keep_error(struct exchange *x, int code, const msgpack_object *error)
{
    if (x->write.gives_grant && is_final(error)) close_unused_session(x);
    return on_old_leader(x, code, error);
}

static void keep(struct exchange *x)
{
    struct buf *out = exchange_request(x, METHOD_CALL, 3,
                                       x->write.is_repeated ? on_kept_earlier : on_lease);

    pack_cstr(out, "_lease.keep");
    pack_map(out, 1);
    pack_cstr(out, "ttl");
    pack_uint(out, ttl_ms_of(x));
    pack_map(out, 2);
    put_seq(x, out, seq_of_write(x) + 1);
    x->on_error = on_keep_error;
    exchange_send(x);
}

/* --- the write --- */

static void end_poll(struct exchange *x)
{
    x->deadline_ms = exchange_now_ms(x) + HTTP_RESPONSE_MS;
    x->on_deadline = NULL;
}

/* A grant that is already lost is kept too, so that the request fails. */
static void on_written(struct exchange *x, msgpack_object *result)
{
    const bool is_grant = rpc_member(rpc_member(result, "value"), "release_with") != NULL;

    end_poll(x);
    if (x->write.method == METHOD_CALL && x->write.session != 0 &&
        (is_grant || session_owns_nodes(x))) {
        pack_object(&x->write.result, result);
        keep(x);
    } else {
        x->write.done(x, result);
    }
}

static void open_session(struct exchange *x);

/* These are the errors of a call that had to wait or to own a node. It has written nothing. */
static bool lacks_session(int code, const msgpack_object *error)
{
    return code == ERR_BAD_MESSAGE || code == ERR_SESSION_EXPIRED ||
           problem_has_recipe_code(error, "no_session");
}

static bool on_write_error(struct exchange *x, int code, const msgpack_object *error)
{
    end_poll(x);
    if (x->write.method == METHOD_CALL && x->write.session == 0 &&
        lacks_session(code, error)) {
        open_session(x);
        return true;
    }
    return x->write.failed != NULL && x->write.failed(x, code, error);
}

/* The call's job ends with the connection, and the next attempt takes the call over. */
static void reply_pending(struct exchange *x)
{
    x->closes = true;
    problem_send(
        x, 409, ERR_PENDING,
        "the request is still in progress: repeat it with the same Idempotency-Key");
}

static void begin_poll(struct exchange *x)
{
    const uint64_t end_ms =
        exchange_now_ms(x) + exchange_number(x, PARAM_POLL, HTTP_POLL_MS_MAX);

    if (end_ms < x->deadline_ms) x->deadline_ms = end_ms;
    x->on_deadline = reply_pending;
}

static void send_write(struct exchange *x)
{
    struct write_state *w = &x->write;
    const bool is_call = w->method == METHOD_CALL;
    struct buf *out = exchange_request(x, w->method, w->arguments_count + 1, on_written);

    buf_put_bytes_raw(out, buf_bytes(&w->arguments));
    pack_map(out, 2u * (w->session != 0) + (w->guards.len > 0) + is_call);
    if (w->session != 0) put_seq(x, out, seq_of_write(x));
    buf_put_bytes_raw(out, buf_bytes(&w->guards));
    if (is_call) {
        pack_cstr(out, "timeout_ms");
        pack_uint(out, w->wait_ms > 0 ? w->wait_ms : 1);
    }
    if (is_call && exchange_has(x, PARAM_KEY)) begin_poll(x);
    if (!is_call || w->session != 0) buf_fini(&w->arguments);
    x->on_error = on_write_error;
    exchange_send(x);
}

/* --- the session --- */

static void on_attached(struct exchange *x, msgpack_object *result)
{
    x->write.timeout_ms = rpc_uint(rpc_member(result, "timeout_ms"), 0);
    x->renew_ms = exchange_now_ms(x) + x->write.timeout_ms / 4;
    send_write(x);
}

/* W1 */
static void on_claimed(struct exchange *x, msgpack_object *result)
{
    struct lease_handle first;

    CHECK(read_handle(rpc_bytes(rpc_member(result, "value")), &first));
    if (first.session == x->write.session) {
        send_write(x);
        return;
    }
    close_unused_session(x);
    x->write.session = first.session;
    x->write.is_repeated = true;
    struct buf *out = exchange_request(x, METHOD_SESSION_ATTACH, 2, on_attached);

    pack_uint(out, first.session);
    pack_bin(out, bytes_of(first.secret, sizeof first.secret));
    exchange_send(x);
}

static bool on_claim_error(struct exchange *x, int code, const msgpack_object *error)
{
    if (is_final(error)) close_unused_session(x);
    if (code != ERR_REFUSED) return on_old_leader(x, code, error);
    problem_send_native(x, 422, error);
    return true;
}

static void on_session_notification(struct exchange *x, const struct rpc_message *m)
{
    if (bytes_equal(m->method_name, BYTES_LIT("moved")) &&
        rpc_uint(m->params->via.array.ptr, 0) == x->write.session && x->on_deadline != NULL)
        reply_pending(x);
}

static void on_opened(struct exchange *x, msgpack_object *result)
{
    x->write.session = rpc_uint(rpc_member(result, "id"), 0);
    if (!exchange_has(x, PARAM_KEY)) {
        on_attached(x, result);
        return;
    }
    struct buf *out = exchange_request(x, METHOD_CALL, 3, on_claimed);

    write_put_lease_call(out, "_lease.claim", buf_bytes(&x->write.digests));
    pack_map(out, 2);
    put_seq(x, out, 1);
    x->renew_ms = exchange_now_ms(x) + x->write.timeout_ms / 4;
    x->on_error = on_claim_error;
    x->on_notification = on_session_notification;
    exchange_send(x);
}

static void open_session(struct exchange *x)
{
    struct write_state *w = &x->write;
    const bool has_key = exchange_has(x, PARAM_KEY), is_call = w->method == METHOD_CALL;
    struct buf *out = exchange_request(x, METHOD_SESSION_OPEN, 1, on_opened);

    w->timeout_ms = has_key ? KEY_KEPT_MS : SESSION_TIMEOUT_DEFAULT_MS;
    if ((w->gives_grant || !has_key) && ttl_ms_of(x) < w->timeout_ms)
        w->timeout_ms = ttl_ms_of(x); /* W2 */
    pack_map(out, 1u + is_call);
    pack_cstr(out, "timeout_ms");
    pack_uint(out, w->timeout_ms);
    if (is_call) {
        pack_cstr(out, "lease_ms");
        pack_uint(out, ttl_ms_of(x));
    }
    exchange_send(x);
}

static void begin(struct exchange *x)
{
    if (x->write.gives_grant || exchange_has(x, PARAM_KEY)) open_session(x);
    else send_write(x);
}

/* --- Tidelock-Lease --- */

/* W3. A lease's nodes never change, so an outdated record will do. The leader checks the guards. */
static bool put_lease_guards(struct exchange *x, uint64_t session)
{
    struct buf path = { 0 }, list = { 0 };
    uint32_t count = 0;
    struct node n;

    buf_printf(&path, TREE_LEASES "/%" PRIu64, session);
    if (!node_read(view_of(x), buf_bytes(&path), &n) || n.owner != session)
        n.data = (struct bytes){ 0 };
    struct reader record = reader_of(n.data);

    for ((void) read_uint(&record); reader_left(&record) > 0; count++) {
        pack_array(&list, 2);
        pack_str(&list, read_bytes(&record, LONG_PATH_BYTES_MAX));
        pack_uint(&list, read_uint(&record));
    }
    if (count > 0) {
        pack_cstr(&x->write.guards, "guard");
        pack_array(&x->write.guards, count);
        buf_put_bytes_raw(&x->write.guards, buf_bytes(&list));
    }
    buf_fini(&path);
    buf_fini(&list);
    return count > 0;
}

/* The write is sent even so, because an earlier attempt may have been applied. */
static void put_failing_guard(struct buf *out)
{
    pack_cstr(out, "guard");
    pack_array(out, 1);
    pack_array(out, 2);
    pack_cstr(out, TREE_LEASES "/ended");
    pack_uint(out, UINT64_MAX);
}

/* `synced` is NULL at first. This server may not have applied a new lease yet. */
static void find_lease(struct exchange *x, msgpack_object *synced)
{
    struct lease_handle h;
    struct session s;

    if (!read_handle(x->params[PARAM_LEASE], &h)) {
        problem_bad_request(x, "Tidelock-Lease must be the field `lease` of a response");
    } else if (!session_read(view_of(x), h.session, &s) ||
               !put_lease_guards(x, h.session)) {
        if (synced == NULL) {
            exchange_sync(x, find_lease);
            return;
        }
        put_failing_guard(&x->write.guards);
        begin(x);
    } else if (!bytes_equal_secret(bytes_of(h.secret, sizeof h.secret),
                                   bytes_of(s.secret, sizeof s.secret))) {
        problem_bad_request(x, "Tidelock-Lease is wrong: the lease has another secret");
    } else if (!auth_owns(x->conn, h.session)) {
        problem_send(x, 403, ERR_NOT_PERMITTED, "the lease belongs to another user");
    } else {
        begin(x);
    }
}

/* --- start and end --- */

static void put_digest(struct buf *out, struct bytes text)
{
    uint8_t digest[TLS_DIGEST_BYTES];

    tls_digest(text, digest);
    for (size_t i = 0; i < REQUEST_DIGEST_DIGITS / 2; i++)
        buf_printf(out, "%02x", digest[i]);
}

bool write_take_key(struct exchange *x)
{
    struct buf request = { 0 };

    if (!exchange_has(x, PARAM_KEY)) return true;
    if (x->params[PARAM_KEY].len > KEY_BYTES_MAX) {
        problem_bad_request(x, "an Idempotency-Key has at most 255 bytes");
        return false;
    }
    buf_put_bytes(&request, bytes_str(x->route->name));
    buf_put_bytes(&request, x->variable);
    for (int id = 0; id < PARAM_COUNT; id++) {
        if (id == PARAM_POLL || !exchange_has(x, id)) continue;
        buf_put_bytes(&request, bytes_str(HTTP_PARAM_TABLE[id].name));
        buf_put_bytes(&request, x->params[id]);
    }
    buf_put_bytes(&request, x->body);
    put_digest(&x->write.digests, x->params[PARAM_KEY]);
    put_digest(&x->write.digests, buf_bytes(&request));
    buf_fini(&request);
    return true;
}

static const char *why_invalid(const struct exchange *x)
{
    const uint64_t poll_ms = exchange_number(x, PARAM_POLL, HTTP_POLL_MS_MAX);

    if (ttl_ms_of(x) < LEASE_TTL_MIN_MS || ttl_ms_of(x) > LEASE_TTL_MAX_MS)
        return "`ttl` must be from 1s to 30d";
    if (x->write.wait_ms > WAIT_MS_MAX) return "`wait` must be at most 1d";
    if (poll_ms < 1000 || poll_ms > HTTP_POLL_MS_MAX)
        return "`poll` must be from 1s to 50s";
    if (!exchange_has(x, PARAM_KEY) &&
        (x->write.wait_ms > HTTP_POLL_MS_MAX || exchange_has(x, PARAM_POLL)))
        return "`poll`, or a `wait` of more than 50s, needs an Idempotency-Key: repeat the "
               "request with that key while it fails with `pending`";
    return NULL;
}

void write_start(struct exchange *x)
{
    const char *why = why_invalid(x);

    if (why != NULL) problem_bad_request(x, why);
    else if (exchange_has(x, PARAM_LEASE)) find_lease(x, NULL);
    else begin(x);
}

/* If this request is lost, the session expires. It also ends a lease whose handle was not sent. */
void write_abandon(struct exchange *x)
{
    const struct service *s = x->conn->service;
    const struct request close = { .kind = REQUEST_SESSION_CLOSE,
                                   .by = auth_principal(x->conn),
                                   .session = x->write.session };
    struct buf request = { 0 };

    if (close.session == 0 || exchange_has(x, PARAM_KEY) || s->stopping) return;
    request_encode(&request, &close);
    (void) driver_submit(s->driver, 0, auth_flow(x->conn), buf_bytes(&request));
    buf_fini(&request);
}
