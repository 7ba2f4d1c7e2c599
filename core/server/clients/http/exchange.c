#include "core/server/clients/http/exchange.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "core/json/json.h"
#include "core/server/clients/attached.h"
#include "core/server/clients/msgpack/protocol.h"

static struct http_all *all_of(const struct exchange *x)
{
    return x->conn->all;
}

/* --- native requests --- */

struct buf *exchange_request(struct exchange *x, enum method method, uint32_t count,
                             exchange_step *step)
{
    struct buf *out = &all_of(x)->request;

    if (step != NULL) {
        x->msgid = x->msgid % UINT32_MAX + 1;
        x->step = step;
        x->on_error = NULL;
    }
    buf_clear(out);
    rpc_request_begin(out, step == NULL ? 0 : x->msgid, method);
    pack_array(out, count);
    return out;
}

/* An error arrives like any response, so the caller's exchange is still valid afterwards. */
void exchange_send(struct exchange *x)
{
    const struct bytes request = buf_bytes(&all_of(x)->request);
    size_t len;

    if (request.len > RPC_BYTES_MAX) {
        rpc_error(conn_out(x->conn), x->msgid, ERR_TOO_LARGE, REQUEST_BYTES_TOLD);
    } else if (MSGPACK_PROTOCOL.cut(x->conn, request, &len) != FRAME_COMPLETE ||
               !MSGPACK_PROTOCOL.take(x->conn, request)) {
        x->closes = true;
    }
}

void exchange_sync(struct exchange *x, exchange_step *step)
{
    (void) exchange_request(x, METHOD_MEMBER_LIST, 0, step);
    exchange_send(x);
}

msgpack_object *exchange_unpack(struct exchange *x, struct bytes packed)
{
    msgpack_zone *zone = &all_of(x)->zone;
    msgpack_object *o = msgpack_zone_malloc(zone, sizeof *o);

    CHECK(o != NULL);
    return msgpack_unpack((const char *) packed.ptr, packed.len, NULL, zone, o) > 0 ? o
                                                                                    : NULL;
}

static void handle_response(struct exchange *x, uint64_t msgid, const msgpack_object *error,
                            msgpack_object *result)
{
    const int code = (int) rpc_int(rpc_member(error, "code"), 0);
    exchange_step *step = x->step;

    x->closes |= msgid == 0 && code != 0; /* a watch or a session may be left */
    if (msgid != x->msgid || step == NULL) return;
    x->step = NULL;
    if (code == 0) step(x, result);
    else if (x->on_error == NULL || !x->on_error(x, code, error))
        problem_send_native(x, problem_status(code), error);
}

static void handle_message(struct exchange *x, const msgpack_object_array *parts)
{
    enum { RESPONSE = 1 };

    if (rpc_uint(&parts->ptr[0], 0) == RESPONSE) {
        handle_response(x, rpc_uint(&parts->ptr[1], 0), &parts->ptr[2], &parts->ptr[3]);
    } else if (x->on_notification != NULL) {
        x->on_notification(x,
                           &(struct rpc_message){ .method_name = rpc_bytes(&parts->ptr[1]),
                                                  .params = &parts->ptr[2] });
    }
}

/* Steps append to conn.relayed, so the messages are taken out first. */
static void handle_messages(struct exchange *x)
{
    struct buf messages = x->conn->relayed;
    msgpack_zone *zone = &all_of(x)->zone;
    msgpack_object message;

    x->conn->relayed = (struct buf){ 0 };
    conn_note_work(x->conn, messages.len);
    for (size_t at = 0; at < messages.len && x->conn->parting_ms == 0;) {
        if (msgpack_unpack((const char *) messages.ptr, messages.len, &at, zone, &message) >
            0) {
            handle_message(x, &message.via.array);
        } else {
            at = messages.len;
            x->closes = true;
            if (x->state >= EXCHANGE_RUNNING)
                problem_send(x, 422, ERR_TOO_LARGE, "the result is nested too deeply");
        }
        msgpack_zone_clear(zone);
    }
    buf_fini(&messages);
}

/* --- time --- */

static void on_timer(uv_timer_t *timer)
{
    conn_wake(timer->data);
}

void exchange_settle(struct exchange *x)
{
    const uint64_t now_ms = exchange_now_ms(x);
    const uint64_t due_ms =
        x->renew_ms != 0 && x->renew_ms < x->deadline_ms ? x->renew_ms : x->deadline_ms;

    if (x->state < EXCHANGE_RUNNING) return;
    x->conn->relay_bytes = x->write.arguments.len + x->write.result.len + x->reply.body.len;
    if (x->timer == NULL) {
        x->timer = mem_zalloc(sizeof *x->timer);
        CHECK(uv_timer_init(x->conn->service->loop, x->timer) == 0);
        x->timer->data = x->conn;
    }
    uv_timer_start(x->timer, on_timer, due_ms > now_ms ? due_ms - now_ms : 0, 0);
}

static void handle_time(struct exchange *x)
{
    void (*on_deadline)(struct exchange *) = x->on_deadline;
    const uint64_t now_ms = exchange_now_ms(x);

    if (x->renew_ms != 0 && now_ms >= x->renew_ms) {
        x->renew_ms = now_ms + x->write.timeout_ms / 4;
        pack_uint(exchange_request(x, METHOD_SESSION_RENEW, 1, NULL), x->write.session);
        exchange_send(x);
    }
    if (now_ms < x->deadline_ms) return;
    x->on_deadline = NULL;
    if (on_deadline != NULL) {
        on_deadline(x);
    } else {
        x->closes = true;
        problem_send(x, 504, ERR_PENDING, NULL);
    }
}

void exchange_continue(struct exchange *x)
{
    if (x->conn->relayed.len > 0) handle_messages(x);
    if (x->state < EXCHANGE_RUNNING || x->conn->parting_ms != 0) return;
    handle_time(x);
    exchange_settle(x);
}

/* --- the response --- */

void exchange_clear(struct exchange *x)
{
    struct buf *const bufs[] = { &x->text,         &x->reply.body,   &x->write.arguments,
                                 &x->write.guards, &x->write.result, &x->write.digests,
                                 &x->watch.paths,  &x->listed_last };
    const size_t kept = offsetof(struct exchange, state);

    for (size_t i = 0; i < sizeof bufs / sizeof bufs[0]; i++) buf_fini(bufs[i]);
    memset((uint8_t *) x + kept, 0, sizeof *x - kept);
    x->conn->relay_bytes = 0;
    if (x->timer != NULL) uv_timer_stop(x->timer);
}

/* A session that outlives its request is a lease, or remembers an Idempotency-Key. */
void exchange_finish(struct exchange *x)
{
    const uint64_t session = x->write.session;

    if (session != 0 && x->write.lease == NULL && !exchange_has(x, PARAM_KEY)) {
        pack_uint(exchange_request(x, METHOD_SESSION_CLOSE, 1, NULL), session);
        exchange_send(x);
    } else if (session != 0) {
        attached_drop(x->conn, session);
    }
    exchange_clear(x);
    x->idle_since_ms = exchange_now_ms(x);
    if (x->closes) conn_end(x->conn);
}

static void put_head(struct exchange *x, int status, bool omits_body)
{
    x->reply.status = status;
    if (x->reply.type == NULL) x->reply.type = "application/json";
    http_answer(out_buf(&x->conn->out), &x->reply, x->closes, omits_body);
}

/* HTTP/1.0 has no chunks, so the end of the connection ends the response. */
bool exchange_stream(struct exchange *x)
{
    struct buf *out = out_buf(&x->conn->out), *body = &x->reply.body;

    if (x->state != EXCHANGE_STREAMING) {
        x->state = EXCHANGE_STREAMING;
        x->reply.is_stream = true;
        if (!x->is_version_1_0) exchange_add_header(x, "Transfer-Encoding: chunked");
        put_head(x, 200, true);
    }
    if (x->is_head) {
        x->closes = true;
        exchange_finish(x);
        return false;
    }
    if (body->len == 0) return true;
    if (!x->is_version_1_0) buf_printf(out, "%zx\r\n", body->len);
    buf_put_bytes_raw(out, buf_bytes(body));
    if (!x->is_version_1_0) buf_put_text(out, "\r\n");
    buf_fini(body);
    return true;
}

void exchange_reply(struct exchange *x, int status)
{
    if (x->state != EXCHANGE_STREAMING) put_head(x, status, x->is_head || status == 304);
    else if (exchange_stream(x) && !x->is_version_1_0)
        buf_put_text(out_buf(&x->conn->out), "0\r\n\r\n");
    exchange_finish(x);
}

void exchange_reply_json(struct exchange *x, msgpack_object *result)
{
    exchange_put_json(x, &x->reply.body, result);
    buf_put_u8(&x->reply.body, '\n');
    exchange_reply(x, 200);
}

void exchange_add_header(struct exchange *x, const char *format, ...)
{
    char *headers = x->reply.headers;
    const size_t len = strlen(headers), room = sizeof x->reply.headers - len;
    va_list args;

    va_start(args, format);
    const int added = vsnprintf(headers + len, room, format, args);

    va_end(args);
    CHECK(added > 0 && (size_t) added + sizeof "\r\n" <= room);
    memcpy(headers + len + added, "\r\n", sizeof "\r\n");
}

static bool is_id(struct bytes name)
{
    return (name.len >= 4 && memcmp(name.ptr + name.len - 4, "zxid", 4) == 0) ||
           bytes_equal(name, BYTES_LIT("ephemeralOwner")) ||
           bytes_equal(name, BYTES_LIT("session")) || bytes_equal(name, BYTES_LIT("token"));
}

static void quote_number(msgpack_zone *zone, msgpack_object *o)
{
    enum { ROOM = 24 };
    char *text = msgpack_zone_malloc(zone, ROOM);

    CHECK(text != NULL);
    const int len = snprintf(text, ROOM, "%" PRIu64, o->via.u64);

    *o = (msgpack_object){ MSGPACK_OBJECT_STR, { .str = { (uint32_t) len, text } } };
}

static void quote_ids(msgpack_zone *zone, msgpack_object *o)
{
    for (uint32_t i = 0; o->type == MSGPACK_OBJECT_ARRAY && i < o->via.array.size; i++)
        quote_ids(zone, &o->via.array.ptr[i]);
    for (uint32_t i = 0; o->type == MSGPACK_OBJECT_MAP && i < o->via.map.size; i++) {
        const struct bytes name = rpc_bytes(&o->via.map.ptr[i].key);
        msgpack_object *member = &o->via.map.ptr[i].val;

        if (member->type == MSGPACK_OBJECT_POSITIVE_INTEGER && is_id(name))
            quote_number(zone, member);
        else if (!bytes_equal(name, BYTES_LIT("value"))) quote_ids(zone, member);
    }
}

void exchange_put_json(struct exchange *x, struct buf *out, msgpack_object *value)
{
    quote_ids(&all_of(x)->zone, value);
    json_from_msgpack(out, value);
}
