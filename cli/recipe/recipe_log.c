/* recipe_log.c -- `tidelock recipe log`, `recipe waiting` and `call --log`: shows the
 * log output and errors of recipe runs, and the waiting calls. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/recipe/explain.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/escape.h"
#include "core/client/protocol/core.h"

/* An output line, with the time by which the lines are sorted. */
struct logged_line {
    uint64_t time_ms;
    size_t order;
    struct buf text;
};

struct log_lines {
    const struct options *o;
    uint64_t session; /* If this is not 0, only this session is listed. */
    struct logged_line *at;
    size_t count, cap;
};

static struct buf *line_add(struct log_lines *l, uint64_t time_ms)
{
    if (l->count == l->cap) {
        l->cap = l->cap == 0 ? 64 : 2 * l->cap;
        l->at = mem_grow(l->at, l->cap * sizeof *l->at);
    }
    l->at[l->count] = (struct logged_line){ .time_ms = time_ms, .order = l->count };
    return &l->at[l->count++].text;
}

static int compare(const void *a, const void *b)
{
    const struct logged_line *one = a, *two = b;

    if (one->time_ms != two->time_ms) return one->time_ms < two->time_ms ? -1 : 1;
    return one->order < two->order ? -1 : 1;
}

/* Appends all lines in time order, and frees them. */
static void lines_end(struct log_lines *l, struct buf *out, const char *separator)
{
    if (l->count > 0) qsort(l->at, l->count, sizeof *l->at, compare);
    for (size_t i = 0; i < l->count; i++) {
        if (i > 0) buf_put_text(out, separator);
        buf_put_bytes_raw(out, buf_bytes(&l->at[i].text));
        buf_fini(&l->at[i].text);
    }
    free(l->at);
}

static void put_member(struct buf *out, const msgpack_object *map, const char *name)
{
    escape_put(out, field_bytes(map, name));
}

/* --- log output of runs --- */

static void put_arguments(struct buf *out, const msgpack_object *args)
{
    struct buf json = { 0 };

    json_from_msgpack(&json, args);
    escape_put(out, buf_bytes(&json));
    buf_fini(&json);
}

static void put_failure(struct buf *out, const char *begin, const msgpack_object *run)
{
    const msgpack_object *args = rpc_member(run, "args");

    buf_put_text(out, begin);
    buf_put_text(out, " failed: ");
    /* For a no_function error, the message contains only the function's name. */
    if (args != NULL && bytes_equal(field_bytes(run, "error"), BYTES_LIT("no_function")))
        buf_put_text(out, "no such function: ");
    put_member(out, run, "message");
    if (field_bytes(run, "stack").len > 0) {
        buf_put_text(out, "\n    at ");
        put_member(out, run, "stack");
    }
    /* For a timer or a migration, `path` is a label instead of a node's path. */
    if (bytes_begin_with(field_bytes(run, "path"), BYTES_LIT("/"))) {
        buf_put_text(out, "\n    for ");
        put_member(out, run, "path");
    } else if (args != NULL && args->type != MSGPACK_OBJECT_NIL) {
        buf_put_text(out, "\n    with ");
        put_arguments(out, args);
    }
    buf_put_u8(out, '\n');
}

/* Appends one line for each logged message, and the details of a failure. */
static void put_run(struct buf *out, const msgpack_object *run)
{
    const struct bytes function = field_bytes(run, "function");
    char begin[sizeof(struct report_time) + ESCAPE_MAX];

    snprintf(begin, sizeof begin, "%s %s", report_time(field_uint(run, "time_ms")).text,
             escape_text(function).text);
    for (struct items each = field_items(run, "said"); items_next(&each);) {
        buf_printf(out, "%s: ", begin);
        escape_put(out, rpc_bytes(each.item));
        buf_put_u8(out, '\n');
    }
    if (rpc_member(run, "error") != NULL) put_failure(out, begin, run);
}

static void on_runs(void *ctx, const msgpack_object *result)
{
    struct log_lines *l = ctx;

    for (struct items each = field_items(result, "runs"); items_next(&each);) {
        const msgpack_object *run = each.item;
        const uint64_t session = field_uint(run, "session");

        if (l->session != 0 && l->session != session) continue;
        if (l->session == 0 && !recipe_is_selected(l->o, field_bytes(run, "function"))) {
            continue;
        }
        struct buf *out = line_add(l, field_uint(run, "time_ms"));

        if (l->o->json && l->session == 0) json_from_msgpack(out, run);
        else put_run(out, run);
    }
}

/* Queries all servers and prints the lines in time order. JSON output has the form {name:
 * [...]}. */
static int print_all(const struct options *o, enum method method, remote_result_fn fn,
                     const char *name)
{
    struct log_lines l = { .o = o };
    struct buf text = { 0 };
    int status = broadcast_request(o, method, fn, &l);

    if (o->json) buf_printf(&text, "{\"%s\":[", name);
    lines_end(&l, &text, o->json ? "," : "");
    if (o->json) buf_put_text(&text, "]}\n");
    if (status == 0) status = report_write(o->command, buf_bytes(&text));
    buf_fini(&text);
    return status;
}

int command_recipe_log(const struct options *o)
{
    return print_all(o, METHOD_RECIPE_LOG, on_runs, "runs");
}

int explain_run_logged(struct ask *a, remote_result_fn fn, void *ctx, struct buf *text)
{
    struct log_lines l = { .o = a->o };
    struct buf said = { 0 };
    struct remote remote;
    int code, status;

    if (a->mistake != 0) return a->mistake;
    code = remote_open(&remote, a->o, SESSION_TIMEOUT_DEFAULT_MS);
    if (code != 0) return ask_fail(a->o, code, remote.message);
    code = ask_send(a, &remote, fn, ctx);
    l.session = client_core_session(remote.connection.core);
    if (l.session != 0) (void) broadcast_request(a->o, METHOD_RECIPE_LOG, on_runs, &l);
    lines_end(&l, &said, "");
    if (said.len > 0) fwrite(said.ptr, 1, said.len, stderr);
    buf_fini(&said);
    status = code != 0 ? ask_fail(a->o, code, remote.message)
                       : report_write(a->o->command, buf_bytes(text));
    remote_close(&remote);
    return status;
}

/* --- waiting calls --- */

static void put_call(struct buf *out, const msgpack_object *call)
{
    const uint64_t version = field_uint(call, "version");
    const struct bytes function = field_bytes(call, "function");

    buf_printf(out, "%-28s since %s", escape_text(function).text,
               report_time(field_uint(call, "since_ms")).text);
    if (version != 0) {
        buf_printf(out, " on version %llu%s", (unsigned long long) version,
                   field_is_true(call, "replaced") ? " (replaced)" : "");
    }
    buf_put_text(out, " for");
    for (struct items each = field_items(call, "paths"); items_next(&each);) {
        buf_put_u8(out, ' ');
        escape_put(out, rpc_bytes(each.item));
    }
    buf_put_u8(out, '\n');
}

static void on_calls(void *ctx, const msgpack_object *result)
{
    struct log_lines *l = ctx;

    for (struct items each = field_items(result, "calls"); items_next(&each);) {
        const msgpack_object *call = each.item;

        if (!recipe_is_selected(l->o, field_bytes(call, "function"))) continue;
        struct buf *out = line_add(l, field_uint(call, "since_ms"));

        if (l->o->json) json_from_msgpack(out, call);
        else put_call(out, call);
    }
}

int command_recipe_waiting(const struct options *o)
{
    return print_all(o, METHOD_RECIPE_WAITING, on_calls, "calls");
}
