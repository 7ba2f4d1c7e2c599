#include "cli/diagnose/why_slow.h"

#include <inttypes.h>
#include <stdlib.h>

#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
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
    const struct bytes s = field_bytes(from, name);

    snprintf(to, size, "%.*s", (int) size - 1, escape_text(s).text);
}

static void on_slow(void *ctx, const msgpack_object *result)
{
    struct buf *all = ctx;

    for (struct items each = field_items(result, "requests"); items_next(&each);) {
        const msgpack_object *from = each.item;
        struct slow s = { .node = field_uint(result, "node"),
                          .took_us = field_uint(from, "took_us"),
                          .queued_us = field_uint(from, "queued_us"),
                          .disk_us = field_uint(from, "disk_us"),
                          .ago_ms = field_uint(from, "ago_ms"),
                          .leaders = field_uint(from, "leader_changes"),
                          .stalls = field_uint(from, "stalls"),
                          .is_call = field_is_true(from, "call") };
        copy(s.method, sizeof s.method, from, "method");
        copy(s.about, sizeof s.about, from, "about");
        copy(s.result, sizeof s.result, from, "result");
        copy(s.user, sizeof s.user, from, "user");
        copy(s.client, sizeof s.client, from, "name");
        if (s.client[0] == '\0') copy(s.client, sizeof s.client, from, "address");
        buf_put(all, &s, sizeof s);
    }
}

/* Recipe calls sort last, because they may have waited on purpose. */
static int by_time(const void *a, const void *b)
{
    const struct slow *x = a, *y = b;

    if (x->is_call != y->is_call) return x->is_call ? 1 : -1;
    return (x->took_us < y->took_us) - (x->took_us > y->took_us);
}

/* Appends what the request spent its time on, as far as the server has measured it. */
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

static void put_json(struct buf *out, const struct slow *all, size_t count)
{
    buf_printf(out, "{\"requests\":[");
    for (size_t i = 0; i < count; i++) {
        const struct slow *s = &all[i];
        json_put_after(out, i > 0 ? ",{\"method\":" : "{\"method\":", s->method);
        json_put_after(out, ",\"about\":", s->about);
        json_put_after(out, ",\"client\":", s->client);
        json_put_after(out, ",\"user\":", s->user);
        json_put_after(out, ",\"result\":", s->result);
        buf_printf(out,
                   ",\"server\":%" PRIu64 ",\"took_us\":%" PRIu64 ",\"queued_us\":%" PRIu64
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
