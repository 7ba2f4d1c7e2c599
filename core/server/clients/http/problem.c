/* problem.c -- the statuses and bodies of errors (RFC 9457). */
#include "core/base/utf8.h"
#include "core/json/json.h"
#include "core/server/clients/http/exchange.h"

/* clang-format off */
static const struct {
    int status;
    int codes[8];
} STATUSES[] = {
    { 400, { ERR_BAD_PATH, ERR_BAD_PARAMS, ERR_BAD_OPTION, ERR_BAD_MESSAGE, ERR_READ_ONLY } },
    { 401, { ERR_BAD_KEY } },
    { 403, { ERR_NOT_PERMITTED, ERR_RESERVED, ERR_TLS_REQUIRED } },
    { 404, { ERR_NO_NODE, ERR_NO_RECIPE, ERR_NO_FUNCTION } },
    { 410, { ERR_LAGGED } },
    { 413, { ERR_TOO_LARGE } },
    { 422, { ERR_SCRIPT_FAILED, ERR_OVER_BUDGET, ERR_QUARANTINED } },
    { 429, { ERR_BUSY, ERR_RESTING, ERR_OVER_QUOTA } },
    { 500, { ERR_IO, ERR_DAMAGED, ERR_UNKNOWN_METHOD } },
    { 503, { ERR_NO_QUORUM, ERR_STOPPING, ERR_CLOSED, ERR_NOT_ALL_READY, ERR_OTHER_LEVEL,
             ERR_SESSION_EXPIRED, ERR_NOT_ATTACHED } },
    { 507, { ERR_DISK_FULL } },
};
/* clang-format on */

/* Every other error is a conflict with the current state. */
int problem_status(int code)
{
    for (size_t i = 0; i < sizeof STATUSES / sizeof STATUSES[0]; i++) {
        for (const int *each = STATUSES[i].codes; *each != 0; each++) {
            if (*each == code) return STATUSES[i].status;
        }
    }
    return 409;
}

static bool is_event_stream(const struct exchange *x)
{
    return x->state == EXCHANGE_STREAMING && x->watch.wants_stream;
}

void problem_begin(struct exchange *x, int status, int code, struct bytes why)
{
    struct buf *out = &x->reply.body;

    buf_clear(out);
    if (is_event_stream(x)) buf_put_text(out, "event: error\ndata: ");
    buf_printf(out, "{\"status\":%d,\"title\":\"%s\",\"name\":\"%s\",\"detail\":", status,
               http_status_text(status), error_name(code));
    json_put_string(out,
                    why.len > 0 && utf8_is_text(why) ? why : bytes_str(error_text(code)));
}

/* Watches and an unread body end with the connection. A listing that has begun is left
 * unterminated, so that no client takes it for complete. */
void problem_end(struct exchange *x, int status)
{
    x->closes |= x->state != EXCHANGE_RUNNING || x->watch.count > 0;
    if (x->state == EXCHANGE_STREAMING && !is_event_stream(x)) {
        exchange_finish(x);
        return;
    }
    buf_put_text(&x->reply.body, is_event_stream(x) ? "}\n\n" : "}\n");
    x->reply.type = "application/problem+json";
    if (status == 429 || status == 503) exchange_add_header(x, "Retry-After: 1");
    exchange_reply(x, status);
}

void problem_send(struct exchange *x, int status, int code, const char *why)
{
    problem_begin(x, status, code, bytes_str(why == NULL ? "" : why));
    problem_end(x, status);
}

bool problem_has_recipe_code(const msgpack_object *error, const char *code)
{
    const msgpack_object *value = rpc_member(rpc_member(error, "details"), "value");

    return bytes_equal(rpc_bytes(rpc_member(value, "code")), bytes_str(code));
}

void problem_send_native(struct exchange *x, int status, const msgpack_object *error)
{
    static const char *const members[] = { "index", "value", "retry_ms", "persistent" };

    if (problem_has_recipe_code(error, "bad_argument")) status = 400;
    problem_begin(x, status, (int) rpc_int(rpc_member(error, "code"), 0),
                  rpc_bytes(rpc_member(error, "message")));
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        const msgpack_object *value = rpc_member(rpc_member(error, "details"), members[i]);

        if (value == NULL || (i == 0 && x->write.ops_count == 0)) continue;
        buf_printf(&x->reply.body, ",\"%s\":", members[i]);
        json_from_msgpack(&x->reply.body, value);
    }
    problem_end(x, status);
}
