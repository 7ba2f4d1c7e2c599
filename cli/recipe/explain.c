/* explain.c -- `tidelock call --explain`: what a call would read, write, wake and cost. */
#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

static struct bytes text_at(const msgpack_object *list, uint32_t i)
{
    return rpc_bytes(array_item(list, i));
}

/* Appends text such as "would return 5", "would wait for /a /b" or "would fail: ...". */
static void put_outcome(struct buf *out, const msgpack_object *e)
{
    const msgpack_object *paths = rpc_member(e, "waits_for"),
                         *value = rpc_member(e, "value");
    const uint64_t within_ms = field_uint(e, "within_ms");

    if (rpc_member(e, "error") != NULL) {
        buf_put_text(out, "would fail: ");
        escape_put(out, field_bytes(e, "message"));
    } else if (!field_is_true(e, "waits")) {
        buf_put_text(out, "would return ");
        json_from_msgpack(out, value);
    } else {
        buf_put_text(out, "would wait for");
        for (uint32_t i = 0; array_item(paths, i) != NULL; i++) {
            buf_put_u8(out, ' ');
            escape_put(out, text_at(paths, i));
        }
        if (within_ms > 0) {
            buf_printf(out, ", for up to %llu ms", (unsigned long long) within_ms);
        }
    }
    buf_put_u8(out, '\n');
}

static void put_steps(struct buf *out, const msgpack_object *steps)
{
    for (uint32_t i = 0; array_item(steps, i) != NULL; i++) {
        const msgpack_object *step = array_item(steps, i);
        const struct bytes place = text_at(step, 0), function = text_at(step, 1);

        buf_printf(out, "  %-20.*s %8llu  %-12.*s ", PRINTED(place),
                   (unsigned long long) rpc_uint(array_item(step, 3), 0),
                   PRINTED(function));
        escape_put(out, text_at(step, 2));
        buf_put_u8(out, '\n');
    }
}

static void put_changes(struct buf *out, const msgpack_object *e)
{
    const msgpack_object *writes = rpc_member(e, "writes"), *wakes = rpc_member(e, "wakes");

    for (uint32_t i = 0; array_item(writes, i) != NULL; i++) {
        const msgpack_object *write = array_item(writes, i);

        buf_put_text(out, "writes ");
        escape_put(out, text_at(write, 0));
        buf_put_u8(out, ' ');
        escape_put(out, text_at(write, 1));
        buf_printf(out, " (%llu bytes)\n",
                   (unsigned long long) rpc_uint(array_item(write, 2), 0));
    }
    for (uint32_t i = 0; array_item(wakes, i) != NULL; i++) {
        buf_put_text(out, "wakes ");
        escape_put(out, text_at(wakes, i));
        buf_put_u8(out, '\n');
    }
    buf_printf(out, "uses %llu fuel units (a measure of CPU work); the limit is %u\n",
               (unsigned long long) field_uint(e, "fuel"), SCRIPT_FUEL_MAX);
}

static void print_explained(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *e = rpc_member(result, "explained");

    if (e == NULL) return;
    if (p->o->json) {
        json_put_line(p->text, e);
        return;
    }
    put_outcome(p->text, e);
    put_steps(p->text, rpc_member(e, "steps"));
    put_changes(p->text, e);
}

int explain_ask(struct ask *a, struct remote *leader, remote_result_fn fn, void *ctx)
{
    a->method = METHOD_QUERY;
    a->write = false;
    a->limit_ms = a->o->timeout_ms;
    ask_option_true(a, "explain");
    return ask_send(a, leader, fn, ctx);
}

int explain_run(struct ask *a)
{
    struct buf text = { 0 };
    struct printer p = { .o = a->o, .text = &text };
    struct remote remote;
    const int status = a->mistake != 0 ? a->mistake : broadcast_open_leader(a->o, &remote);

    if (status != 0) return status;
    const int code = explain_ask(a, &remote, print_explained, &p);

    return ask_conclude(a->o, &remote, code, &text);
}
