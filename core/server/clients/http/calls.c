/* calls.c -- the routes for recipe functions, locks and leases. */
#include <inttypes.h>

#include "core/base/utf8.h"
#include "core/json/json.h"
#include "core/server/clients/http/handlers.h"
#include "core/server/clients/http/writes.h"
#include "core/session/lease.h"

static struct bytes without_slash(const struct exchange *x)
{
    return bytes_of(x->variable.ptr + 1, x->variable.len - 1);
}

/* Ends the reply's object, which the caller has begun. */
static void reply_with_lease(struct exchange *x, const msgpack_object *lease)
{
    buf_put_text(&x->reply.body, "\"lease\":");
    json_put_string(&x->reply.body, rpc_bytes(rpc_member(lease, "handle")));
    buf_printf(&x->reply.body, ",\"token\":\"%" PRIu64 "\",\"ttl_ms\":%" PRIu64 "}\n",
               rpc_uint(rpc_member(lease, "token"), 0),
               rpc_uint(rpc_member(lease, "ttl"), 0));
    exchange_reply(x, 200);
}

/* --- recipe functions --- */

static void on_value(struct exchange *x, msgpack_object *result)
{
    buf_put_text(&x->reply.body, "{\"value\":");
    json_from_msgpack(&x->reply.body, rpc_member(result, "value"));
    buf_printf(&x->reply.body, ",\"zxid\":\"%" PRIu64 "\"%s",
               rpc_uint(rpc_member(result, "zxid"), 0),
               x->write.lease != NULL ? "," : "}\n");
    if (x->write.lease != NULL) reply_with_lease(x, x->write.lease);
    else exchange_reply(x, 200);
}

/* The inverse of json_put_bytes(), which writes this form only for data that is not UTF-8. */
static bool put_binary(struct buf *out, const msgpack_object *o)
{
    struct buf data = { 0 };
    const bool is_binary = route_read_base64(o, &data) && !utf8_is_text(buf_bytes(&data));

    if (is_binary) pack_bin(out, buf_bytes(&data));
    buf_fini(&data);
    return is_binary;
}

static void put_argument(struct buf *out, const msgpack_object *o)
{
    if (o->type == MSGPACK_OBJECT_ARRAY) {
        pack_array(out, o->via.array.size);
        for (uint32_t i = 0; i < o->via.array.size; i++)
            put_argument(out, &o->via.array.ptr[i]);
    } else if (o->type != MSGPACK_OBJECT_MAP) {
        pack_object(out, o);
    } else if (!put_binary(out, o)) {
        pack_map(out, o->via.map.size);
        for (uint32_t i = 0; i < o->via.map.size; i++) {
            pack_object(out, &o->via.map.ptr[i].key);
            put_argument(out, &o->via.map.ptr[i].val);
        }
    }
}

/* False: the exchange has failed. */
static bool put_function_and_arguments(struct exchange *x, struct buf *out)
{
    const char *why = NULL;
    struct buf packed = { 0 };

    pack_str(out, without_slash(x));
    if (bytes_begin_with(x->variable, BYTES_LIT("/" LEASE_RECIPE ".")) ||
        bytes_begin_with(x->variable, BYTES_LIT("/" LEASE_RECIPE ":")))
        why = "leases have their own routes, below /v1/leases/";
    else if (json_to_msgpack(x->body.len > 0 ? x->body : BYTES_LIT("{}"), &packed, &why))
        put_argument(out, exchange_unpack(x, buf_bytes(&packed)));
    buf_fini(&packed);
    if (why != NULL) problem_bad_request(x, why);
    return why == NULL;
}

static void on_declaration(struct exchange *x, msgpack_object *result)
{
    const msgpack_object *about = rpc_member(result, "value");

    for (uint32_t i = 0; about->type == MSGPACK_OBJECT_MAP && i < about->via.map.size; i++)
        x->write.gives_grant |= rpc_member(&about->via.map.ptr[i].val, "grant") != NULL;
    write_start(x);
}

/* The recipe may be gone, while an earlier attempt's result is still stored. */
static bool on_no_declaration(struct exchange *x, int code, const msgpack_object *error)
{
    (void) error;
    if (code != ERR_NO_RECIPE && code != ERR_NO_FUNCTION) return false;
    write_start(x);
    return true;
}

/* The session of a key lasts minutes, which is too long if the function gives a grant: W2. */
static void query_declaration(struct exchange *x)
{
    struct buf *out = exchange_request(x, METHOD_QUERY, 2, on_declaration), name = { 0 };

    buf_put_bytes_raw(&name, without_slash(x));
    buf_put_text(&name, "._about");
    pack_str(out, buf_bytes(&name));
    pack_nil(out);
    buf_fini(&name);
    x->on_error = on_no_declaration;
    exchange_send(x);
}

static void prepare_call(struct exchange *x, uint64_t wait_ms, exchange_step *done)
{
    x->write.method = METHOD_CALL;
    x->write.arguments_count = 2;
    x->write.wait_ms = exchange_number(x, PARAM_WAIT, wait_ms);
    x->write.done = done;
}

void route_call(struct exchange *x)
{
    prepare_call(x, HTTP_WAIT_DEFAULT_MS, on_value);
    if (!put_function_and_arguments(x, &x->write.arguments)) return;
    x->write.gives_grant = exchange_has(x, PARAM_TTL) && !exchange_has(x, PARAM_KEY);
    if (exchange_has(x, PARAM_KEY)) query_declaration(x);
    else write_start(x);
}

void route_query(struct exchange *x)
{
    struct buf *out = exchange_request(x, METHOD_QUERY, 3, on_value);

    if (!put_function_and_arguments(x, out)) return;
    route_put_read_options(x, out, 0);
    exchange_send(x);
}

/* --- locks --- */

static void query_lock(struct exchange *x, exchange_step *step)
{
    struct buf *out = exchange_request(x, METHOD_QUERY, 2, step);

    pack_cstr(out, "lock.state");
    pack_map(out, 1);
    pack_cstr(out, "path");
    pack_str(out, x->variable);
    exchange_send(x);
}

static void on_lock_state(struct exchange *x, msgpack_object *result)
{
    msgpack_object *state = (msgpack_object *) rpc_member(result, "value");

    if (state->type == MSGPACK_OBJECT_MAP) {
        exchange_reply_json(x, state);
        return;
    }
    buf_put_text(&x->reply.body, "{\"held\":false,\"resting\":false,\"waiting\":0}\n");
    exchange_reply(x, 200);
}

void route_get_lock(struct exchange *x)
{
    query_lock(x, on_lock_state);
}

/* The state is read after the refusal, so a lock that is free by now was held. */
static void on_refusal_state(struct exchange *x, msgpack_object *result)
{
    const msgpack_object *state = rpc_member(result, "value");
    const char *reason = "held", *why = "another client holds the lock";

    if (rpc_is_true(rpc_member(state, "resting"))) {
        reason = "lock_delay";
        why = "the previous holder has lost the lock, and its lock delay has not passed";
    } else if (!rpc_is_true(rpc_member(state, "held")) &&
               rpc_uint(rpc_member(state, "waiting"), 0) > 0) {
        reason = "queue";
        why = "earlier clients are waiting for the lock";
    }
    problem_begin(x, 409, ERR_TIMEOUT, bytes_str(why));
    buf_printf(&x->reply.body, ",\"reason\":\"%s\"", reason);
    problem_end(x, 409);
}

static void on_acquired(struct exchange *x, msgpack_object *result)
{
    (void) result;
    if (x->write.lease == NULL) {
        query_lock(x, on_refusal_state);
        return;
    }
    buf_put_u8(&x->reply.body, '{');
    reply_with_lease(x, x->write.lease);
}

static bool on_acquire_error(struct exchange *x, int code, const msgpack_object *error)
{
    (void) error;
    if (code == ERR_TIMEOUT) query_lock(x, on_refusal_state);
    return code == ERR_TIMEOUT;
}

void route_acquire_lock(struct exchange *x)
{
    struct buf *out = &x->write.arguments;

    prepare_call(x, 0, on_acquired);
    pack_cstr(out, "lock.acquire");
    pack_map(out, 2u + exchange_has(x, PARAM_DELAY) + exchange_has(x, PARAM_LABEL));
    pack_cstr(out, "path");
    pack_str(out, x->variable);
    pack_cstr(out, "try");
    pack_bool(out, x->write.wait_ms == 0);
    if (exchange_has(x, PARAM_DELAY)) {
        pack_cstr(out, "delay");
        pack_uint(out, x->numbers[PARAM_DELAY]);
    }
    if (exchange_has(x, PARAM_LABEL)) {
        pack_cstr(out, "label");
        pack_str(out, x->params[PARAM_LABEL]);
    }
    x->write.gives_grant = true;
    x->write.failed = on_acquire_error;
    write_start(x);
}

/* --- leases --- */

static void on_renewed(struct exchange *x, msgpack_object *result)
{
    buf_put_u8(&x->reply.body, '{');
    reply_with_lease(x, rpc_member(result, "value"));
}

void route_renew_lease(struct exchange *x)
{
    write_put_lease_call(exchange_request(x, METHOD_CALL, 2, on_renewed), "_lease.renew",
                         without_slash(x));
    exchange_send(x);
}

static void on_released(struct exchange *x, msgpack_object *result)
{
    exchange_reply_json(x, (msgpack_object *) rpc_member(result, "value"));
}

void route_release_lease(struct exchange *x)
{
    write_put_lease_call(exchange_request(x, METHOD_CALL, 2, on_released), "_lease.release",
                         without_slash(x));
    exchange_send(x);
}
