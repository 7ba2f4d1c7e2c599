#include "tests/fuzz/cost/writing.h"

#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/requests/choices.h"

void flush(struct client *c)
{
    oracles_set_activity(steps_current->name, c->last_request);
    traffic_send(c);
}

void pack_flag(struct buf *out, const char *name, bool value)
{
    pack_cstr(out, name);
    pack_bool(out, value);
}

void pack_number(struct buf *out, const char *name, uint64_t value)
{
    pack_cstr(out, name);
    pack_uint(out, value);
}

void pack_member(struct buf *out, uint32_t index, uint32_t level)
{
    struct buf path = { 0 };

    shape_put_member(&path, index, level);
    pack_str(out, buf_bytes(&path));
    buf_fini(&path);
}

void pack_filler(struct buf *out, size_t size)
{
    struct buf data = { 0 };

    shape_put_repeated(&data, "x", size);
    pack_bin(out, buf_bytes(&data));
    buf_fini(&data);
}

void send_write_within(struct client *c, enum method method, struct buf *params,
                       uint64_t timeout_ms)
{
    pack_map(params, 3 + (timeout_ms > 0));
    if (timeout_ms > 0) pack_number(params, "timeout_ms", timeout_ms);
    pack_number(params, "session", c->session);
    pack_number(params, "seq", ++c->seq);
    pack_number(params, "ack", 0);
    msgpack_send(c, method, params);
}

void send_write(struct client *c, enum method method, struct buf *params)
{
    send_write_within(c, method, params, 0);
}

void send_call(struct client *c, const char *function, uint64_t argument)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, function);
    pack_uint(&params, argument);
    send_write(c, METHOD_CALL, &params);
}

void send_call_with_text(struct client *c, const char *function, const char *argument)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, function);
    pack_cstr(&params, argument);
    send_write(c, METHOD_CALL, &params);
}

void allow(const char *user, const char *rule)
{
    struct client *c = &clients[CLIENT_ADMIN];
    struct buf params = { 0 };

    traffic_begin(c);
    pack_array(&params, 2);
    pack_cstr(&params, user);
    pack_cstr(&params, rule);
    msgpack_send(c, METHOD_USER_ALLOW, &params);
    traffic_send(c);
}

void put_node(struct client *c, struct bytes path, struct bytes data)
{
    for (int creates = 0; creates < 2; creates++) {
        struct buf params = { 0 };

        pack_array(&params, 3);
        pack_str(&params, path);
        pack_bin(&params, data);
        pack_map(&params, (uint32_t) creates);
        if (creates) pack_flag(&params, "parents", true);
        msgpack_send(c, creates ? METHOD_CREATE : METHOD_SET, &params);
    }
}

struct buf ops;
static uint32_t ops_count;

void send_ops(struct client *c)
{
    struct buf params = { 0 };

    if (ops_count == 0) return;
    pack_array(&params, 2);
    pack_array(&params, ops_count);
    buf_put_bytes_raw(&params, buf_bytes(&ops));
    send_write(c, METHOD_MULTI, &params);
    buf_clear(&ops);
    ops_count = 0;
}

void add_op(struct client *c, const char *name, uint32_t index, uint32_t level,
            uint32_t more, size_t size)
{
    if (ops_count == MULTI_OPS_MAX || ops.len + size > DATA_BYTES_MAX) send_ops(c);
    ops_count++;
    pack_array(&ops, 2 + more);
    pack_cstr(&ops, name);
    pack_member(&ops, index, level);
}

void repeat(struct client *c, uint32_t times, void (*send)(struct client *, uint32_t),
            uint32_t argument)
{
    const uint32_t period = 1 + one_in(3);
    const struct choices mark = choices_mark();
    const size_t bytes_max = c->batch->len + 16 * REQUEST_BYTES_MAX;
    uint32_t burst_end = 2;

    value_amplifier = &SHAPE_AMPLIFIER;
    for (uint32_t i = 0; i < times && traffic_has_room(c) && c->batch->len < bytes_max;
         i++) {
        if (i % period == 0) choices_rewind(mark);
        c->written_us = cluster_now_us(); /* the batch is numbered without gaps */
        send(c, argument);
        values_end_step();
        if (i + 1 < burst_end) continue;
        flush(c);
        if (!traffic_is_promising()) break;
        burst_end *= 2;
    }
    value_amplifier = NULL;
}

uint32_t repetitions(void)
{
    return one_in(2) ? 1 : shape_amount(SESSION_CALLS_MAX);
}
