#include "core/server/clients/msgpack/inspect.h"

#include <stdio.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/resolver/inspect.h"
#include "core/rpc/rpc.h"
#include "core/server/clients/job_builders.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/msgpack/fields.h"
#include "core/server/clients/read_auth.h"
#include "core/server/loop/driver.h"
#include "core/tree/op.h"
#include "lua/host/host.h"
#include "lua/sandbox/value.h"

enum { WAITING_TOLD_MAX = 1000, PATHS_TOLD_MAX = 8, WRITES_TOLD_MAX = 1000 };

/* Encodes an array from strings that were stored with buf_put_bytes(). */
static void put_strings(struct buf *out, const char *name, const struct buf *from,
                        uint32_t max)
{
    struct reader r = reader_of(buf_bytes(from));
    struct list_out list = { 0 };

    while (reader_left(&r) > 0 && list.count < max) {
        pack_message(&list.items, read_bytes(&r, SIZE_MAX));
        list.count++;
    }
    put_list(out, name, &list);
}

/* --- what a call would do --- */

/* Encodes each write as [kind, path, data length]. */
static void put_writes(struct buf *out, const struct buf *ops)
{
    struct reader r = reader_of(buf_bytes(ops));
    struct list_out list = { 0 };
    struct op op;

    while (reader_left(&r) > 0 && list.count < WRITES_TOLD_MAX) {
        CHECK(op_decode_valid(&r, &op) == 0);
        if (!op_is_of_tree(op.kind)) continue;
        pack_array(&list.items, 3);
        pack_cstr(&list.items, op_name(op.kind));
        pack_str(&list.items, op.path);
        pack_uint(&list.items, op.data.len);
        list.count++;
    }
    put_list(out, "writes", &list);
}

static void put_result(struct buf *out, const struct result *r)
{
    const bool failed = r->code != 0;

    pack_cstr(out, failed ? "error" : "value");
    if (failed) pack_cstr(out, error_name(r->code));
    else if (r->value.ptr != NULL) buf_put_bytes_raw(out, r->value);
    else pack_nil(out);
    if (!failed) return;
    pack_cstr(out, "message");
    pack_message(out, r->message);
}

/* Encodes each profiled line as ["source:line", execution count, fuel, ns]. */
static void put_lines(struct buf *out, const struct buf *lines)
{
    const struct script_line *at = lines == NULL ? NULL : (const void *) lines->ptr;
    struct list_out list = { 0 };
    char place[96];

    for (size_t i = 0; at != NULL && i < lines->len / sizeof *at; i++, list.count++) {
        snprintf(place, sizeof place, "%s:%" PRIu32, at[i].source, at[i].line);
        pack_array(&list.items, 4);
        pack_cstr(&list.items, place);
        pack_uint(&list.items, at[i].times);
        pack_uint(&list.items, at[i].fuel);
        pack_uint(&list.items, at[i].ns);
    }
    put_list(out, "lines", &list);
}

bool inspect_explain(struct buf *out, const struct job *j)
{
    struct service *s = j->conn->service;
    const struct query query = query_of(j);
    struct explained e = { 0 };

    const bool done = resolver_explain(driver_resolver(s->driver), &query, &e);
    if (!done) {
        explained_fini(&e);
        return false;
    }
    rpc_response_begin(out, j->id);
    pack_map(out, 2);
    put_uint(out, "zxid", e.result.zxid);
    pack_cstr(out, "explained");
    pack_map(out, e.result.code != 0 ? 10 : 9);
    put_result(out, &e.result);
    put_bool(out, "waits", e.waits);
    put_uint(out, "within_ms", e.within_ms);
    put_strings(out, "waits_for", &e.paths, PATHS_TOLD_MAX);
    pack_cstr(out, "steps");
    pack_array(out, e.steps.count);
    buf_put_bytes_raw(out, buf_bytes(&e.steps.list));
    put_lines(out, e.steps.lines);
    put_writes(out, &e.ops);
    put_strings(out, "wakes", &e.woken, WAITING_TOLD_MAX);
    put_uint(out, "fuel", e.fuel);
    explained_fini(&e);
    return true;
}

/* --- waiting calls --- */

static void put_waiting(void *ctx, const struct waiting_call *w)
{
    struct list_out *list = ctx;
    struct buf *out = &list->items, name = { 0 };

    list->count++;
    buf_put_bytes_raw(&name, w->recipe);
    buf_put_u8(&name, '.');
    buf_put_bytes_raw(&name, w->function);
    pack_map(out, 8);
    pack_cstr(out, "function");
    pack_message(out, buf_bytes(&name));
    pack_cstr(out, "args");
    /* Send nil if the arguments are malformed or nested too deeply. A call that is waiting for
     * a migration has not decoded its arguments yet. */
    if (value_can_be_echoed(w->args)) buf_put_bytes_raw(out, w->args);
    else pack_nil(out);
    put_uint(out, "session", w->session);
    put_uint(out, "seq", w->seq);
    put_uint(out, "since_ms", (uint64_t) w->since_ms);
    put_uint(out, "version", w->version);
    put_bool(out, "replaced", w->replaced);
    put_strings(out, "paths", &w->paths, PATHS_TOLD_MAX);
    buf_fini(&name);
}

void inspect_waiting(const struct conn *c, uint32_t msgid, struct buf *out)
{
    const struct recipe_viewer viewer = conn_recipe_viewer(c);
    struct list_out calls = { 0 };
    const uint64_t all_calls =
        resolver_list_waiting(driver_resolver(c->service->driver), &viewer,
                              WAITING_TOLD_MAX, put_waiting, &calls);

    meter_add(c, all_calls * METER_PERMISSION_STEPS);
    rpc_response_begin(out, msgid);
    pack_map(out, 1);
    put_list(out, "calls", &calls);
}

/* --- the recipe log --- */

void inspect_log(const struct conn *c, uint32_t msgid, struct buf *out)
{
    const struct lua_host *h = driver_host(c->service->driver);
    const struct recipe_viewer viewer = conn_recipe_viewer(c);
    struct list_out list = { 0 };
    struct bytes note;

    for (size_t i = 0; host_note_at(h, i, &note); i++) {
        const struct host_note_origin *origin = host_note_origin(h, i);

        if (viewer_sees_run(&viewer, bytes_str(origin->recipe), origin->owner)) {
            buf_put_bytes_raw(&list.items, note);
            list.count++;
        } else if (viewer.monitors) {
            list.count += host_note_put_redacted(h, i, &list.items);
        }
    }
    rpc_response_begin(out, msgid);
    pack_map(out, 1);
    put_list(out, "runs", &list);
}
