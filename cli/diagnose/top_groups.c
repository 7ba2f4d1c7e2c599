#include "cli/diagnose/top_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/clock.h"
#include "cli/common/broadcast.h"
#include "cli/common/fields.h"
#include "core/base/escape.h"

enum { PARTS_MAX = 4096, LOOK_US = 1000000 };

static size_t count_of(const struct buf *list)
{
    return list->len / sizeof(struct top_group);
}

static struct top_group *at(const struct buf *list, size_t i)
{
    return (struct top_group *) (void *) list->ptr + i;
}

/* Finds or adds the row with this name. Returns NULL if there are too many rows. */
static struct top_group *part_of(struct buf *list, struct bytes name)
{
    struct top_group made = { 0 };

    snprintf(made.name, sizeof made.name, "%.*s", (int) sizeof made.name - 1,
             escape_text(name).text);
    for (size_t i = 0; i < count_of(list); i++) {
        if (strcmp(at(list, i)->name, made.name) == 0) return at(list, i);
    }
    if (count_of(list) == PARTS_MAX) return NULL;
    buf_put(list, &made, sizeof made);
    return at(list, count_of(list) - 1);
}

static int by_asked(const void *a, const void *b)
{
    const struct top_group *x = a, *y = b;

    if (x->work_us_s != y->work_us_s) return x->work_us_s < y->work_us_s ? 1 : -1;
    if (x->asked_s != y->asked_s) return x->asked_s < y->asked_s ? 1 : -1;
    return strcmp(x->name, y->name);
}

static void sort(struct buf *list)
{
    if (list->len > 0) qsort(list->ptr, count_of(list), sizeof(struct top_group), by_asked);
}

static void on_paths(void *ctx, const msgpack_object *result)
{
    const uint64_t ms = field_uint(result, "within_ms");
    struct top_groups *p = ctx;

    for (struct items each = field_items(result, "paths"); items_next(&each);) {
        struct top_group *part = part_of(&p->list, field_bytes(each.item, "path"));
        const uint64_t asked = field_uint(each.item, "requests");
        if (part != NULL) part->asked_s += asked * 1000 / (ms > 0 ? ms : 1);
    }
}

int top_groups_paths(const struct options *o, struct top_groups *p)
{
    buf_clear(&p->list);
    const int status = broadcast_request(o, METHOD_TOP, on_paths, p);
    sort(&p->list);
    return status;
}

static void on_recipes(void *ctx, const msgpack_object *result)
{
    struct top_groups *p = ctx;

    for (struct items each = field_items(result, "functions"); items_next(&each);) {
        struct top_group *part = part_of(&p->list, field_bytes(each.item, "name"));
        if (part == NULL) continue;
        part->asked_s += field_uint(each.item, "calls");
        part->work_us_s += field_uint(each.item, "time_us");
    }
}

static int look(const struct options *o, struct top_groups *p)
{
    const struct buf before = p->before;

    p->before = p->list;
    p->list = before;
    buf_clear(&p->list);
    p->at_ms = clock_now_ms();
    return broadcast_request(o, METHOD_RECIPE_STATS, on_recipes, p);
}

/* The counters of a restarted server begin at 0 again, so they can decrease. */
static uint64_t rate(uint64_t now, uint64_t before, uint64_t ms)
{
    return now > before ? (now - before) * 1000 / ms : 0;
}

int top_groups_recipes(const struct options *o, struct top_groups *p)
{
    int status = look(o, p);
    const uint64_t since_ms = p->at_ms;

    if (status != 0) return status;
    usleep(LOOK_US);
    status = look(o, p);
    const uint64_t ms = p->at_ms > since_ms ? p->at_ms - since_ms : 1;
    for (size_t i = 0; i < count_of(&p->list); i++) {
        struct top_group *now = at(&p->list, i);
        const struct top_group *before = part_of(&p->before, bytes_str(now->name));
        now->asked_s = rate(now->asked_s, before == NULL ? 0 : before->asked_s, ms);
        now->work_us_s = rate(now->work_us_s, before == NULL ? 0 : before->work_us_s, ms);
    }
    sort(&p->list);
    return status;
}

void top_groups_fini(struct top_groups *p)
{
    buf_fini(&p->list);
    buf_fini(&p->before);
}
