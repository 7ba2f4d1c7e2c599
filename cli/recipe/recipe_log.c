/* recipe_log.c -- `tidelock recipe log`, `recipe waiting` and `call --log`: shows the
 * log output and errors of recipe runs, and the waiting calls. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/recipe/explain.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"
#include "core/client/protocol/core.h"

/* Lines, each with the time by which all are put in order. */
struct logged_line {
    uint64_t time_ms;
    size_t order;
    struct buf text;
};

struct log_lines {
    const struct options *o;
    uint64_t session; /* only of this one; 0: of all */
    struct logged_line *at;
    size_t count, cap;
};

static bool is_wanted(const struct options *o, struct bytes function)
{
    const size_t len = o->words_count == 0 ? 0 : strlen(o->words[0]);

    if (len == 0) return true;
    return function.len >= len && memcmp(function.ptr, o->words[0], len) == 0 &&
           (function.len == len || function.ptr[len] == '.');
}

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

/* Appends all in order and frees them. */
static void lines_end(struct log_lines *l, struct buf *out, const char *separator)
{
    if (l->count > 0) qsort(l->at, l->count, sizeof *l->at, compare);
    for (size_t i = 0; i < l->count; i++) {
        if (i > 0) buf_put_bytes_raw(out, bytes_str(separator));
        buf_put_bytes_raw(out, buf_bytes(&l->at[i].text));
        buf_fini(&l->at[i].text);
    }
    free(l->at);
}

static void put_member(struct buf *out, const msgpack_object *map, const char *name)
{
    escape_put(out, rpc_bytes(rpc_member(map, name)));
}

/* --- what runs said --- */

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

    buf_put_bytes_raw(out, bytes_str(begin));
    buf_put_bytes_raw(out, BYTES_LIT(" failed: "));
    /* The message of a call has only the name of the missing function. */
    if (args != NULL &&
        bytes_equal(rpc_bytes(rpc_member(run, "error")), BYTES_LIT("no_function")))
        buf_put_text(out, "no such function: ");
    put_member(out, run, "message");
    if (rpc_bytes(rpc_member(run, "stack")).len > 0) {
        buf_put_bytes_raw(out, BYTES_LIT("\n    at "));
        put_member(out, run, "stack");
    }
    /* For a timer or a migration, `path` is a fixed text. */
    if (bytes_begin_with(rpc_bytes(rpc_member(run, "path")), BYTES_LIT("/"))) {
        buf_put_bytes_raw(out, BYTES_LIT("\n    for "));
        put_member(out, run, "path");
    } else if (args != NULL && args->type != MSGPACK_OBJECT_NIL) {
        buf_put_bytes_raw(out, BYTES_LIT("\n    with "));
        put_arguments(out, args);
    }
    buf_put_u8(out, '\n');
}

/* A line for each thing that was said, and some for a failure. */
static void put_run(struct buf *out, const msgpack_object *run)
{
    const msgpack_object *said = rpc_member(run, "said");
    const struct bytes function = rpc_bytes(rpc_member(run, "function"));
    char begin[sizeof(struct report_time) + ESCAPE_MAX];

    snprintf(begin, sizeof begin, "%s %s",
             report_time(rpc_uint(rpc_member(run, "time_ms"), 0)).text,
             escape_text(function).text);
    for (uint32_t i = 0;
         said != NULL && said->type == MSGPACK_OBJECT_ARRAY && i < said->via.array.size;
         i++) {
        const struct bytes text = rpc_bytes(&said->via.array.ptr[i]);

        buf_printf(out, "%s: ", begin);
        escape_put(out, text);
        buf_put_u8(out, '\n');
    }
    if (rpc_member(run, "error") != NULL) put_failure(out, begin, run);
}

static void on_runs(void *ctx, const msgpack_object *result)
{
    struct log_lines *l = ctx;
    const msgpack_object *runs = rpc_member(result, "runs");

    if (runs == NULL || runs->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < runs->via.array.size; i++) {
        const msgpack_object *run = &runs->via.array.ptr[i];
        const uint64_t session = rpc_uint(rpc_member(run, "session"), 0);

        if (l->session != 0 && l->session != session) continue;
        if (l->session == 0 && !is_wanted(l->o, rpc_bytes(rpc_member(run, "function")))) {
            continue;
        }
        struct buf *out = line_add(l, rpc_uint(rpc_member(run, "time_ms"), 0));

        if (l->o->json && l->session == 0) json_from_msgpack(out, run);
        else put_run(out, run);
    }
}

/* Asks all servers, and prints the lines in their order; with -o json as {name: [...]}. */
static int print_all(const struct options *o, enum method method, remote_result_fn fn,
                     const char *name)
{
    struct log_lines l = { .o = o };
    struct buf text = { 0 };
    int status = broadcast_request(o, method, fn, &l);

    if (o->json) buf_printf(&text, "{\"%s\":[", name);
    lines_end(&l, &text, o->json ? "," : "");
    if (o->json) buf_put_bytes_raw(&text, BYTES_LIT("]}\n"));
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

/* --- calls that wait --- */

static void put_call(struct buf *out, const msgpack_object *call)
{
    const msgpack_object *paths = rpc_member(call, "paths");
    const uint64_t version = rpc_uint(rpc_member(call, "version"), 0);
    const struct bytes function = rpc_bytes(rpc_member(call, "function"));

    buf_printf(out, "%-28s since %s", escape_text(function).text,
               report_time(rpc_uint(rpc_member(call, "since_ms"), 0)).text);
    if (version != 0) {
        buf_printf(out, " on version %llu%s", (unsigned long long) version,
                   rpc_is_true(rpc_member(call, "replaced")) ? " (replaced)" : "");
    }
    buf_put_bytes_raw(out, BYTES_LIT(" for"));
    for (uint32_t i = 0;
         paths != NULL && paths->type == MSGPACK_OBJECT_ARRAY && i < paths->via.array.size;
         i++) {
        const struct bytes path = rpc_bytes(&paths->via.array.ptr[i]);

        buf_put_u8(out, ' ');
        escape_put(out, path);
    }
    buf_put_u8(out, '\n');
}

static void on_calls(void *ctx, const msgpack_object *result)
{
    struct log_lines *l = ctx;
    const msgpack_object *calls = rpc_member(result, "calls");

    if (calls == NULL || calls->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < calls->via.array.size; i++) {
        const msgpack_object *call = &calls->via.array.ptr[i];

        if (!is_wanted(l->o, rpc_bytes(rpc_member(call, "function")))) continue;
        struct buf *out = line_add(l, rpc_uint(rpc_member(call, "since_ms"), 0));

        if (l->o->json) json_from_msgpack(out, call);
        else put_call(out, call);
    }
}

int command_recipe_waiting(const struct options *o)
{
    return print_all(o, METHOD_RECIPE_WAITING, on_calls, "calls");
}
