/* top.c -- `tidelock top`: shows which clients currently cause the most load.
 *
 * Servers keep cumulative counters per connection, so a rate is the difference between
 * two samples. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/top_groups.h"

enum { LOOK_US = 1000000, ROWS = 20 };

struct busy_client {
    uint64_t node, number, key;
    uint64_t requests, work, sent, unread, watches;
    char name[64], address[64], user[72];
};

typedef int (*row_order)(const void *a, const void *b);

struct look {
    struct buf clients; /* an array of struct busy_client */
    uint64_t at_ms;
};

static size_t count_of(const struct look *l)
{
    return l->clients.len / sizeof(struct busy_client);
}

static struct busy_client *at(const struct look *l, size_t i)
{
    return (struct busy_client *) (void *) l->clients.ptr + i;
}

static void on_clients(void *ctx, const msgpack_object *result)
{
    struct look *l = ctx;

    for (struct items each = field_items(result, "clients"); items_next(&each);) {
        const msgpack_object *from = each.item;
        struct busy_client c = { .node = field_uint(result, "node"),
                                 .number = field_uint(from, "number"),
                                 .requests = field_uint(from, "requests"),
                                 .work = field_uint(from, "work"),
                                 .sent = field_uint(from, "sent_bytes"),
                                 .unread = field_uint(from, "unread_bytes"),
                                 .watches = field_uint(from, "watches") };
        c.key = field_uint(from, "key");
        field_copy(c.user, sizeof c.user, from, "user");
        field_copy(c.name, sizeof c.name, from, "name");
        field_copy(c.address, sizeof c.address, from, "address");
        buf_put(&l->clients, &c, sizeof c);
    }
}

static int by_place(const void *a, const void *b)
{
    const struct busy_client *x = a, *y = b;

    if (x->node != y->node) return x->node < y->node ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

static int by_work(const void *a, const void *b)
{
    const struct busy_client *x = a, *y = b;

    if (x->work != y->work) return x->work > y->work ? -1 : 1;
    return (x->requests < y->requests) - (x->requests > y->requests);
}

/* Converts the counters to rates per second since `before`. A new client starts from zero. */
static void subtract(struct look *now, const struct look *before)
{
    const uint64_t ms = now->at_ms > before->at_ms ? now->at_ms - before->at_ms : 1;

    for (size_t i = 0; i < count_of(now); i++) {
        struct busy_client *c = at(now, i);
        const struct busy_client *old =
            count_of(before) == 0
                ? NULL
                : bsearch(c, before->clients.ptr, count_of(before), sizeof *c, by_place);
        if (old != NULL) {
            c->requests -= old->requests;
            c->work -= old->work;
            c->sent -= old->sent;
        }
        c->requests = c->requests * 1000 / ms;
        c->work = c->work * 1000 / ms;
        c->sent = c->sent * 1000 / ms;
    }
}

static void put_plain(struct buf *out, const struct look *l)
{
    buf_printf(out, "%-32s %-22s %6s %9s %6s %10s %8s %10s  %s\n", "client", "address",
               "server", "req/s", "work", "sent kB/s", "watches", "unread kB", "user");
    for (size_t i = 0; i < count_of(l) && i < ROWS; i++) {
        const struct busy_client *c = at(l, i);
        buf_printf(out,
                   "%-32s %-22s %6" PRIu64 " %9" PRIu64 " %5.1f%% %10" PRIu64 " %8" PRIu64
                   " %10" PRIu64 "  %s",
                   c->name[0] != '\0' ? c->name : "-", c->address, c->node, c->requests,
                   (double) c->work / 1e4, c->sent / 1000, c->watches, c->unread / 1000,
                   c->user[0] != '\0' ? c->user : "-");
        if (c->key != 0) buf_printf(out, ", key %" PRIu64, c->key);
        buf_put_u8(out, '\n');
    }
    if (count_of(l) > ROWS) buf_printf(out, "... and %zu more\n", count_of(l) - ROWS);
}

static void put_json(struct buf *out, const struct look *l)
{
    buf_printf(out, "{\"clients\":[");
    for (size_t i = 0; i < count_of(l); i++) {
        const struct busy_client *c = at(l, i);
        buf_printf(out, "%s{\"name\":", i > 0 ? "," : "");
        json_put_string(out, bytes_str(c->name));
        json_put_after(out, ",\"address\":", c->address);
        buf_printf(out, ",\"key\":%" PRIu64 ",\"user\":", c->key);
        json_put_string(out, bytes_str(c->user));
        buf_printf(out,
                   ",\"server\":%" PRIu64 ",\"number\":%" PRIu64 ",\"requests_s\":%" PRIu64
                   ",\"work_us_s\":%" PRIu64 ",\"sent_bytes_s\":%" PRIu64
                   ",\"watches\":%" PRIu64 ",\"unread_bytes\":%" PRIu64 "}",
                   c->node, c->number, c->requests, c->work, c->sent, c->watches,
                   c->unread);
    }
    buf_printf(out, "]}\n");
}

/* Returns 0, or the exit status. */
static int look(const struct options *o, struct look *l)
{
    buf_clear(&l->clients);
    const int status = broadcast_request(o, METHOD_CLIENT_LIST, on_clients, l);
    l->at_ms = clock_now_ms();
    if (count_of(l) > 0)
        qsort(l->clients.ptr, count_of(l), sizeof(struct busy_client), by_place);
    return status;
}

static int print_page(const struct options *o, bool screen, struct bytes text)
{
    const int status =
        screen ? report_write_raw(o->command, BYTES_LIT("\033[H\033[2J")) : 0;

    return status != 0 ? status : report_write(o->command, text);
}

static int tell(const struct options *o, const struct look *before, const struct look *now,
                bool screen, row_order order)
{
    struct look shown = { .at_ms = now->at_ms };
    struct buf text = { 0 };

    buf_put_bytes_raw(&shown.clients, buf_bytes(&now->clients));
    subtract(&shown, before);
    if (count_of(&shown) > 0)
        qsort(shown.clients.ptr, count_of(&shown), sizeof(struct busy_client), order);
    (o->json ? put_json : put_plain)(&text, &shown);
    const int status = print_page(o, screen, buf_bytes(&text));
    buf_fini(&shown.clients);
    buf_fini(&text);
    return status;
}

static int by_watches(const void *a, const void *b)
{
    const struct busy_client *x = a, *y = b;

    if ((x->watches > 0) != (y->watches > 0)) return x->watches > 0 ? -1 : 1;
    if (x->unread != y->unread) return x->unread < y->unread ? 1 : -1;
    if (x->watches != y->watches) return x->watches < y->watches ? 1 : -1;
    return by_work(a, b);
}

/* --- paths and recipes --- */

static void put_parts(struct buf *out, const struct top_groups *p, bool json, bool recipes)
{
    const char *kind = recipes ? "recipes" : "paths", *name = recipes ? "function" : "path";
    const struct top_group *at = (const void *) p->list.ptr;
    const size_t count = p->list.len / sizeof *at;

    if (json) buf_printf(out, "{\"%s\":[", kind);
    else buf_printf(out, "%-56s %9s%s\n", name, "req/s", recipes ? "   work" : "");
    for (size_t i = 0; i < count && (json || i < ROWS); i++) {
        if (!json) {
            buf_printf(out, "%-56s %9" PRIu64, at[i].name, at[i].asked_s);
            if (recipes) buf_printf(out, " %5.1f%%", (double) at[i].work_us_s / 1e4);
            buf_put_u8(out, '\n');
            continue;
        }
        buf_printf(out, "%s{\"%s\":", i > 0 ? "," : "", name);
        json_put_string(out, bytes_str(at[i].name));
        buf_printf(out, ",\"requests_s\":%" PRIu64, at[i].asked_s);
        if (recipes) buf_printf(out, ",\"work_us_s\":%" PRIu64, at[i].work_us_s);
        buf_put_u8(out, '}');
    }
    if (json) buf_printf(out, "]}\n");
}

static int top_parts(const struct options *o, bool screen, bool recipes)
{
    struct top_groups p = { 0 };
    struct buf text = { 0 };
    int status;

    do {
        status = (recipes ? top_groups_recipes : top_groups_paths)(o, &p);
        if (status != 0) break;
        buf_clear(&text);
        put_parts(&text, &p, o->json, recipes);
        status = print_page(o, screen, buf_bytes(&text));
        if (screen && !recipes) usleep(LOOK_US);
    } while (screen && status == 0);
    top_groups_fini(&p);
    buf_fini(&text);
    return status;
}

/* On a terminal, the display refreshes until the command is interrupted. */
int command_top(const struct options *o)
{
    const char *by = options_text(o, FLAG_BY, "clients");
    const bool screen = !o->json && isatty(STDOUT_FILENO);
    struct look looks[2] = { 0 };

    if (strcmp(by, "paths") == 0) return top_parts(o, screen, false);
    if (strcmp(by, "locks") == 0) return command_top_locks(o);
    if (strcmp(by, "recipes") == 0) return top_parts(o, screen, true);
    if (strcmp(by, "clients") != 0 && strcmp(by, "watches") != 0)
        return report_usage(
            o->command, "--by must be clients, watches, paths, locks or recipes, not '%s'",
            by);
    const row_order order = strcmp(by, "watches") == 0 ? by_watches : by_work;
    int status = look(o, &looks[0]);

    for (int i = 1; status == 0; i ^= 1) {
        usleep(LOOK_US);
        status = look(o, &looks[i]);
        if (status == 0) status = tell(o, &looks[i ^ 1], &looks[i], screen, order);
        if (!screen) break;
    }
    buf_fini(&looks[0].clients);
    buf_fini(&looks[1].clients);
    return status;
}
