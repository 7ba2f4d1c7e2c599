/* watch.c -- watches, by long poll and as server-sent events.
 *
 * The cursor is a zxid. The reply's body collects the events of whole transactions.
 * Invariant: a cursor is sent only after, or together with, all events up to it. */
#include <inttypes.h>

#include "core/json/json.h"
#include "core/server/clients/http/handlers.h"

enum {
    PATHS_MAX = 64,
    MISSED_BYTES_AIM = 256 << 10, /* of missed events in one response or message */
    STREAM_QUIET_MS =
        15000, /* keeps proxies from closing a stream, and its cursor recent */
};

static void advance(struct exchange *x, uint64_t zxid)
{
    if (zxid > x->watch.cursor) x->watch.cursor = zxid;
}

static void wrap_events(struct exchange *x)
{
    struct buf events = x->reply.body, *out = &x->reply.body;

    *out = (struct buf){ 0 };
    if (x->watch.wants_stream) buf_printf(out, "id: %" PRIu64 "\ndata: ", x->watch.cursor);
    buf_put_text(out, "{\"events\":[");
    buf_put_bytes_raw(out, buf_bytes(&events));
    buf_printf(out, "],\"cursor\":\"%" PRIu64 "\"}\n%s", x->watch.cursor,
               x->watch.wants_stream ? "\n" : "");
    buf_fini(&events);
}

static void reply(struct exchange *x, msgpack_object *unwatched)
{
    (void) unwatched;
    wrap_events(x);
    exchange_reply(x, 200);
}

static void allow_response_time(struct exchange *x)
{
    enum { GRACE_MS = HTTP_RESPONSE_MS - HTTP_POLL_MS_MAX };
    const uint64_t now_ms = exchange_now_ms(x), end_ms = x->began_ms + HTTP_RESPONSE_MS;

    x->on_deadline = NULL;
    if (x->watch.wants_stream) x->deadline_ms = now_ms + HTTP_RESPONSE_MS;
    else x->deadline_ms = end_ms > now_ms + GRACE_MS ? end_ms : now_ms + GRACE_MS;
}

/* No event follows the last response, so the connection's next request gets none of this one's. */
static void end_poll(struct exchange *x)
{
    x->on_notification = NULL;
    allow_response_time(x);
    for (uint32_t id = 1; id <= x->watch.count; id++) {
        pack_uint(
            exchange_request(x, METHOD_UNWATCH, 1, id == x->watch.count ? reply : NULL),
            id);
        exchange_send(x);
    }
}

static void on_quiet(struct exchange *x);

static void deliver(struct exchange *x)
{
    if (!x->watch.wants_stream) {
        end_poll(x);
        return;
    }
    if (x->state != EXCHANGE_STREAMING) {
        x->reply.type = "text/event-stream";
        exchange_add_header(x, "X-Accel-Buffering: no");
    }
    wrap_events(x);
    if (!exchange_stream(x) || !x->watch.is_set) return;
    x->deadline_ms = exchange_now_ms(x) + STREAM_QUIET_MS;
    x->on_deadline = on_quiet;
}

static void on_synced(struct exchange *x, msgpack_object *result)
{
    advance(x, rpc_uint(rpc_member(result, "zxid"), 0));
    deliver(x);
}

/* The read fails on a server that is cut off, whose client would otherwise wait in vain. */
static void on_quiet(struct exchange *x)
{
    allow_response_time(x);
    exchange_sync(x, on_synced);
}

/* An event is [watch, kind, path, data]. */
static void put_event(struct buf *out, uint64_t zxid, const msgpack_object_array *event)
{
    static const char *const names[] = { NULL, "kind", "path", "data" };

    buf_printf(out, "%s{\"zxid\":\"%" PRIu64 "\"", out->len > 0 ? "," : "", zxid);
    for (uint32_t i = 1; i < event->size && i < sizeof names / sizeof names[0]; i++) {
        buf_printf(out, ",\"%s\":", names[i]);
        json_from_msgpack(out, &event->ptr[i]);
    }
    buf_put_u8(out, '}');
}

/* The response names the refused watches only after the replay. A cursor that is sent earlier
 * would skip their events. Until then they are in the body of the job (watches.h). */
static void deliver_missed(struct exchange *x)
{
    LIST_EACH(at, &x->conn->started)
    {
        const struct job *j = CONTAINER_OF(at, struct job, member);

        if (j->kind != JOB_WATCHES_MANY) continue;
        if (j->body.len > 0) {
            buf_clear(&x->reply.body);
        } else if (x->watch.wants_stream) {
            deliver(x);
        } else {
            x->closes = true; /* ends the replay */
            reply(x, NULL);
        }
        return;
    }
}

static void on_events(struct exchange *x, uint64_t zxid, const msgpack_object_array *events)
{
    for (uint32_t i = 0; i < events->size; i++)
        put_event(&x->reply.body, zxid, &events->ptr[i].via.array);
    advance(x, zxid);
    if (x->watch.is_set) deliver(x);
    else if (x->reply.body.len >= MISSED_BYTES_AIM) deliver_missed(x);
}

/* After `lagged`, the client resumes from its cursor, and gets an error if that is impossible. */
static void on_notification(struct exchange *x, const struct rpc_message *m)
{
    const msgpack_object *params = m->params->via.array.ptr;

    if (bytes_equal(m->method_name, BYTES_LIT("events"))) {
        on_events(x, rpc_uint(&params[0], 0), &params[1].via.array);
    } else if (bytes_equal(m->method_name, BYTES_LIT("lagged"))) {
        x->closes = true;
        if (x->watch.is_set) reply(x, NULL);
        else problem_send(x, 410, ERR_LAGGED, NULL);
    }
}

static void on_set(struct exchange *x, msgpack_object *result)
{
    const msgpack_object *refused = rpc_member(result, "refused");
    const uint64_t wait_ms = exchange_number(x, PARAM_WAIT, HTTP_WAIT_DEFAULT_MS);

    if (refused != NULL && refused->via.array.size > 0) {
        const int code = (int) rpc_int(&refused->via.array.ptr[0].via.array.ptr[1], 0);

        problem_send(x, problem_status(code), code,
                     code == ERR_BAD_PATH ? "a `path` is invalid, or does not begin with /"
                                          : NULL);
        return;
    }
    x->watch.is_set = true;
    advance(x, rpc_uint(rpc_member(result, "zxid"), 0));
    x->deadline_ms = x->began_ms + wait_ms;
    x->on_deadline = on_quiet;
    if (x->watch.wants_stream || x->reply.body.len > 0 || wait_ms == 0) deliver(x);
}

static void send_watches(struct exchange *x, uint32_t count, bool resumes)
{
    struct buf *out = exchange_request(x, METHOD_WATCH_MANY, 2, on_set);
    struct reader paths = reader_of(buf_bytes(&x->watch.paths));

    pack_array(out, count);
    while (x->watch.count < count) {
        pack_array(out, 3);
        pack_uint(out, ++x->watch.count);
        pack_str(out, read_bytes(&paths, SIZE_MAX));
        pack_map(out, 3);
        pack_cstr(out, "value");
        pack_bool(out, true);
        pack_cstr(out, "recursive");
        pack_bool(out, exchange_has(x, PARAM_RECURSIVE));
        pack_cstr(out, "children");
        pack_bool(out, exchange_has(x, PARAM_CHILDREN));
    }
    pack_map(out, resumes);
    if (resumes) {
        pack_cstr(out, "since");
        pack_uint(out, x->watch.cursor);
    }
    x->on_notification = on_notification;
    exchange_send(x);
}

void route_watch(struct exchange *x)
{
    const struct bytes cursor =
        x->params[exchange_has(x, PARAM_LAST_EVENT) ? PARAM_LAST_EVENT : PARAM_CURSOR];
    uint32_t count = 0;

    for (struct reader r = reader_of(buf_bytes(&x->watch.paths)); reader_left(&r) > 0;
         count++)
        (void) read_bytes(&r, SIZE_MAX);
    if (count == 0 || count > PATHS_MAX)
        problem_bad_request(x, "give the parameter `path` 1 to 64 times");
    else if (cursor.ptr != NULL && !routes_read_number(cursor, &x->watch.cursor))
        problem_bad_request(x, "the cursor must come from an earlier read or watch");
    else if (exchange_number(x, PARAM_WAIT, 0) > HTTP_POLL_MS_MAX)
        problem_bad_request(x, "`wait` must be at most 50s: poll again with the cursor");
    else if (x->watch.wants_stream && exchange_has(x, PARAM_WAIT))
        problem_bad_request(x, "`wait` does not apply to an event stream");
    else send_watches(x, count, cursor.ptr != NULL);
}
