/* explain.c -- `tidelock call --explain`: what a call would read, write, wake and cost. */
#include "cli/common/ask.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

static const msgpack_object *item(const msgpack_object *list, uint32_t i)
{
    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY || i >= list->via.array.size) {
        return NULL;
    }
    return &list->via.array.ptr[i];
}

static struct bytes text_at(const msgpack_object *list, uint32_t i)
{
    return rpc_bytes(item(list, i));
}

/* "would answer 5", "would wait for /a /b", "would fail: no_node: ..." */
static void put_outcome(struct buf *out, const msgpack_object *e)
{
    const msgpack_object *paths = rpc_member(e, "waits_for"),
                         *value = rpc_member(e, "value");
    const uint64_t within_ms = rpc_uint(rpc_member(e, "within_ms"), 0);

    if (rpc_member(e, "error") != NULL) {
        buf_put_bytes_raw(out, BYTES_LIT("would fail: "));
        escape_put(out, rpc_bytes(rpc_member(e, "message")));
    } else if (!rpc_is_true(rpc_member(e, "waits"))) {
        buf_put_bytes_raw(out, BYTES_LIT("would return "));
        json_from_msgpack(out, value);
    } else {
        buf_put_bytes_raw(out, BYTES_LIT("would wait for"));
        for (uint32_t i = 0; item(paths, i) != NULL; i++) {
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
    for (uint32_t i = 0; item(steps, i) != NULL; i++) {
        const msgpack_object *step = item(steps, i);
        const struct bytes place = text_at(step, 0), function = text_at(step, 1);

        buf_printf(out, "  %-20.*s %8llu  %-12.*s ", (int) place.len,
                   (const char *) place.ptr,
                   (unsigned long long) rpc_uint(item(step, 3), 0), (int) function.len,
                   (const char *) function.ptr);
        escape_put(out, text_at(step, 2));
        buf_put_u8(out, '\n');
    }
}

static void put_changes(struct buf *out, const msgpack_object *e)
{
    const msgpack_object *writes = rpc_member(e, "writes"), *wakes = rpc_member(e, "wakes");

    for (uint32_t i = 0; item(writes, i) != NULL; i++) {
        const msgpack_object *write = item(writes, i);

        buf_put_bytes_raw(out, BYTES_LIT("writes "));
        escape_put(out, text_at(write, 0));
        buf_put_u8(out, ' ');
        escape_put(out, text_at(write, 1));
        buf_printf(out, " (%llu bytes)\n",
                   (unsigned long long) rpc_uint(item(write, 2), 0));
    }
    for (uint32_t i = 0; item(wakes, i) != NULL; i++) {
        buf_put_bytes_raw(out, BYTES_LIT("wakes "));
        escape_put(out, text_at(wakes, i));
        buf_put_u8(out, '\n');
    }
    buf_printf(out, "uses %llu fuel units (a measure of CPU work); the limit is %u\n",
               (unsigned long long) rpc_uint(rpc_member(e, "fuel"), 0), SCRIPT_FUEL_MAX);
}

static void print_explained(void *ctx, const msgpack_object *result)
{
    const struct printer *p = ctx;
    const msgpack_object *e = rpc_member(result, "explained");

    if (e == NULL) return;
    if (p->o->json) {
        json_from_msgpack(p->text, e);
        buf_put_u8(p->text, '\n');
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
    ask_option(a, "explain");
    pack_bool(&a->options, true);
    return ask_send(a, leader, fn, ctx);
}

int explain_run(struct ask *a)
{
    struct buf text = { 0 };
    struct printer p = { .o = a->o, .text = &text };
    struct remote remote;
    int code, status = a->mistake != 0 ? a->mistake : broadcast_open_leader(a->o, &remote);

    if (status != 0) return status;
    code = explain_ask(a, &remote, print_explained, &p);
    status = code == 0 ? report_write(a->o->command, buf_bytes(&text))
                       : ask_fail(a->o, code, remote.message);
    remote_close(&remote);
    buf_fini(&text);
    return status;
}
