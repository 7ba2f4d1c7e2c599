#include "cli/diagnose/why_slow.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cli/common/broadcast.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "core/base/escape.h"

enum { TOLD_MAX = 20 };

struct slow {
    uint64_t node, took_us, queued_us, disk_us, ago_ms, leaders, stalls;
    bool is_call;
    char method[32], about[160], client[160], user[72], result[32];
};

static void copy(char *to, size_t size, const msgpack_object *from, const char *name)
{
    const struct bytes s = rpc_bytes(rpc_member(from, name));

    snprintf(to, size, "%.*s", (int) size - 1, escape_text(s).text);
}

static uint64_t number(const msgpack_object *from, const char *name)
{
    return rpc_uint(rpc_member(from, name), 0);
}

static void on_slow(void *ctx, const msgpack_object *result)
{
    const msgpack_object *list = rpc_member(result, "requests");
    struct buf *all = ctx;

    if (list == NULL || list->type != MSGPACK_OBJECT_ARRAY) return;
    for (uint32_t i = 0; i < list->via.array.size; i++) {
        const msgpack_object *from = &list->via.array.ptr[i];
        const msgpack_object *call = rpc_member(from, "call");
        struct slow s = { .node = number(result, "node"),
                          .took_us = number(from, "took_us"),
                          .queued_us = number(from, "queued_us"),
                          .disk_us = number(from, "disk_us"),
                          .ago_ms = number(from, "ago_ms"),
                          .leaders = number(from, "leader_changes"),
                          .stalls = number(from, "stalls"),
                          .is_call = call != NULL && call->type == MSGPACK_OBJECT_BOOLEAN &&
                                     call->via.boolean };
        copy(s.method, sizeof s.method, from, "method");
        copy(s.about, sizeof s.about, from, "about");
        copy(s.result, sizeof s.result, from, "result");
        copy(s.user, sizeof s.user, from, "user");
        copy(s.client, sizeof s.client, from, "name");
        if (s.client[0] == '\0') copy(s.client, sizeof s.client, from, "address");
        buf_put(all, &s, sizeof s);
    }
}

/* Calls last: they may have waited because they were meant to. */
static int by_time(const void *a, const void *b)
{
    const struct slow *x = a, *y = b;

    if (x->is_call != y->is_call) return x->is_call ? 1 : -1;
    return (x->took_us < y->took_us) - (x->took_us > y->took_us);
}

/* What it spent its time with, as far as the server can tell. */
static void put_why(struct buf *out, const struct slow *s)
{
    const char *before = " (";

    if (s->queued_us * 2 > s->took_us) {
        buf_printf(out, "%squeued behind earlier requests of the same client", before);
        before = ", ";
    }
    if (s->leaders > 0) {
        buf_printf(out, "%sleader changes: %" PRIu64, before, s->leaders);
        before = ", ";
    }
    if (s->stalls > 0) {
        buf_printf(out, "%sserver event-loop stalls: %" PRIu64, before, s->stalls);
        before = ", ";
    }
    if (s->disk_us > 20000) {
        buf_printf(out, "%sthe disk takes %" PRIu64 " ms per write", before,
                   s->disk_us / 1000);
        before = ", ";
    }
    buf_printf(out, "%s\n", before[0] == ' ' ? "" : ")");
}

static void put_plain(struct buf *out, const struct slow *all, size_t count)
{
    size_t told = 0;
    bool calls = false;

    if (count == 0)
        buf_printf(out, "no request took longer than 10 ms in the last ten minutes\n");
    for (size_t i = 0; i < count; i++) {
        const struct slow *s = &all[i];
        if (s->is_call && !calls) {
            buf_printf(out, "slow recipe calls (including time spent blocked, such as "
                            "waiting for a lock):\n");
            calls = true;
            told = 0;
        }
        if (told++ >= TOLD_MAX) continue;
        buf_printf(out, "%7.3f s  %-12s %s  %s, server %" PRIu64 ", %" PRIu64 " s ago",
                   (double) s->took_us / 1e6, s->method, s->about, s->client, s->node,
                   s->ago_ms / 1000);
        if (s->user[0] != '\0') buf_printf(out, ", user %s", s->user);
        if (strcmp(s->result, "ok") != 0) buf_printf(out, ", %s", s->result);
        put_why(out, s);
    }
}

static void put_text(struct buf *out, const char *name, const char *value)
{
    buf_printf(out, "\"%s\":", name);
    json_put_string(out, bytes_str(value));
    buf_put_u8(out, ',');
}

static void put_json(struct buf *out, const struct slow *all, size_t count)
{
    buf_printf(out, "{\"requests\":[");
    for (size_t i = 0; i < count; i++) {
        const struct slow *s = &all[i];
        buf_printf(out, "%s{", i > 0 ? "," : "");
        put_text(out, "method", s->method);
        put_text(out, "about", s->about);
        put_text(out, "client", s->client);
        put_text(out, "user", s->user);
        put_text(out, "result", s->result);
        buf_printf(out,
                   "\"server\":%" PRIu64 ",\"took_us\":%" PRIu64 ",\"queued_us\":%" PRIu64
                   ",\"disk_us\":%" PRIu64 ",\"ago_ms\":%" PRIu64
                   ",\"leader_changes\":%" PRIu64 ",\"stalls\":%" PRIu64 ",\"call\":%s}",
                   s->node, s->took_us, s->queued_us, s->disk_us, s->ago_ms, s->leaders,
                   s->stalls, s->is_call ? "true" : "false");
    }
    buf_printf(out, "]}\n");
}

int why_slow_print(const struct options *o)
{
    struct buf all = { 0 }, text = { 0 };
    int status = broadcast_request(o, METHOD_SLOW, on_slow, &all);
    const size_t count = all.len / sizeof(struct slow);

    if (status == 0) {
        if (count > 0) qsort(all.ptr, count, sizeof(struct slow), by_time);
        (o->json ? put_json : put_plain)(&text, (void *) all.ptr, count);
        status = report_write(o->command, buf_bytes(&text));
    }
    buf_fini(&all);
    buf_fini(&text);
    return status;
}
