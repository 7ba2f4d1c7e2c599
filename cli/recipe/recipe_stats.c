/* recipe_stats.c -- `tidelock recipe stats`: what every server's functions did, added up. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/recipe/recipe.h"
#include "core/base/escape.h"
#include "core/base/errors.h"

enum { FUNCTIONS_MAX = 4096, COUNTS = 10 };

static const char *const NAMES[COUNTS] = { "calls", "runs", "waits", "errors",
    "over_budget", "fuel", "time_us", "rests", "fuel_max", "rests_until_ms" };
enum { CALLS = 0, RUNS, WAITS, ERRORS, OVER, FUEL, TIME, RESTS, FUEL_MAX, RESTS_UNTIL };

struct function {
    char name[132];
    uint64_t counts[COUNTS]; /* the last two are not added up: the largest counts */
    char last_error[200];
};

struct stats {
    const struct options *o;
    struct function *at;
    size_t count;
};

static bool is_wanted(const struct options *o, struct bytes name)
{
    if (name.len == 0 || name.len >= sizeof((struct function *) 0)->name) return false;
    return recipe_is_selected(o, name);
}

static struct function *function_of(struct stats *s, struct bytes name)
{
    for (size_t i = 0; i < s->count; i++) {
        if (bytes_equal(bytes_str(s->at[i].name), name)) return &s->at[i];
    }
    if (s->count == FUNCTIONS_MAX) return NULL;
    snprintf(s->at[s->count].name, sizeof s->at[0].name, "%.*s", (int) name.len,
             (const char *) name.ptr);
    return &s->at[s->count++];
}

static void take_function(struct stats *s, const msgpack_object *from)
{
    const struct bytes name = rpc_bytes(rpc_member(from, "name"));
    const struct bytes error = rpc_bytes(rpc_member(from, "last_error"));
    struct function *f = is_wanted(s->o, name) ? function_of(s, name) : NULL;

    for (size_t i = 0; f != NULL && i < COUNTS; i++) {
        const uint64_t n = rpc_uint(rpc_member(from, NAMES[i]), 0);

        if (i < FUEL_MAX) f->counts[i] += n;
        else if (n > f->counts[i]) f->counts[i] = n;
    }
    if (f == NULL || error.len == 0) return;
    snprintf(f->last_error, sizeof f->last_error, "%.*s", (int) error.len,
             (const char *) error.ptr);
}

static void on_stats(void *ctx, const msgpack_object *result)
{
    for (struct items each = field_items(result, "functions"); items_next(&each);) {
        take_function(ctx, each.item);
    }
}

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct function *) a)->name, ((const struct function *) b)->name);
}

static unsigned long long ull(uint64_t n)
{
    return n;
}

static void put_plain(struct buf *text, const struct function *f, uint64_t now_ms)
{
    const uint64_t *n = f->counts, runs = n[RUNS] == 0 ? 1 : n[RUNS];

    buf_printf(text, "%-28s %10llu %10llu %8llu %8llu %8llu %9llu %9llu", escape_text(bytes_str(f->name)).text,
               ull(n[CALLS]), ull(n[RUNS]), ull(n[WAITS]), ull(n[ERRORS]), ull(n[OVER]),
               ull(n[FUEL] / runs), ull(n[TIME] * 1000 / runs));
    if (n[RESTS_UNTIL] > now_ms) {
        buf_printf(text, " throttled for %llu ms", ull(n[RESTS_UNTIL] - now_ms));
    }
    if (f->last_error[0] != '\0') buf_put_text(text, " last error: ");
    escape_put(text, bytes_str(f->last_error));
    buf_put_u8(text, '\n');
}

static void put_json(struct buf *text, const struct function *f)
{
    json_put_after(text, "{\"name\":", f->name);
    for (size_t i = 0; i < COUNTS; i++) {
        buf_printf(text, ",\"%s\":%llu", NAMES[i], ull(f->counts[i]));
    }
    json_put_after(text, ",\"last_error\":", f->last_error);
    buf_put_u8(text, '}');
}

static void put_all(const struct stats *s, struct buf *text)
{
    if (s->o->json) {
        buf_put_bytes_raw(text, BYTES_LIT("{\"functions\":["));
    } else {
        buf_printf(text, "%-28s %10s %10s %8s %8s %8s %9s %9s\n", "function", "calls",
                   "runs", "waits", "errors", "over", "fuel/run", "ns/run");
    }
    for (size_t i = 0; i < s->count; i++) {
        if (!s->o->json) {
            put_plain(text, &s->at[i], clock_utc_ms());
            continue;
        }
        if (i > 0) buf_put_u8(text, ',');
        put_json(text, &s->at[i]);
    }
    if (s->o->json) buf_put_bytes_raw(text, BYTES_LIT("]}\n"));
}

int command_recipe_stats(const struct options *o)
{
    struct stats s = { .o = o, .at = calloc(FUNCTIONS_MAX, sizeof *s.at) };
    struct buf text = { 0 };
    int status;

    if (s.at == NULL) return CLI_FAILED;
    status = broadcast_request(o, METHOD_RECIPE_STATS, on_stats, &s);
    if (status == 0) {
        qsort(s.at, s.count, sizeof *s.at, compare);
        put_all(&s, &text);
        status = report_write(o->command, buf_bytes(&text));
    }
    free(s.at);
    buf_fini(&text);
    return status;
}
