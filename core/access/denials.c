#include "core/access/denials.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/hash.h"
#include "core/base/utf8.h"
#include "core/tree/path.h"

static void drop_oldest(struct denials *r)
{
    struct denial_row *row = LIST_FIRST(&r->by_age, struct denial_row, member);

    r->has_dropped_untold |= row->told < row->count;
    list_remove(&row->member);
    table_remove(&r->rows, &row->link);
    buf_fini(&row->path);
    free(row);
}

void denials_fini(struct denials *r)
{
    while (r->rows.count > 0) drop_oldest(r);
    table_fini(&r->rows);
}

static struct denial_row *row_find(const struct denials *r, uint64_t hash, uint64_t by)
{
    for (struct table_link *at = table_chain(&r->rows, hash); at != NULL; at = at->next) {
        struct denial_row *row = CONTAINER_OF(at, struct denial_row, link);

        if (at->hash == hash && row->by == by) return row;
    }
    return NULL;
}

static struct denial_row *row_new(uint64_t by, const char *right, struct bytes path)
{
    struct denial_row *row = mem_zalloc(sizeof *row);
    const bool cuts = path.len > DENIAL_INVALID_PATH_BYTES_MAX && path_check(path) != 0;

    row->by = by;
    snprintf(row->right, sizeof row->right, "%s", right);
    if (cuts) path = utf8_head(path, DENIAL_INVALID_PATH_BYTES_MAX);
    buf_put_bytes_raw(&row->path, path);
    if (cuts) buf_put_text(&row->path, "...");
    list_init(&row->member);
    return row;
}

void denials_add(struct denials *r, uint64_t by, const char *right, struct bytes path)
{
    if (r == NULL) return;
    const uint64_t hash = hash_keyed(path, hash_keyed(bytes_str(right), r->seed + by));
    struct denial_row *row = row_find(r, hash, by);

    if (row == NULL) {
        if (r->rows.count == 0) list_init(&r->by_age);
        if (r->rows.count == DENIALS_MAX) drop_oldest(r);
        row = row_new(by, right, path);
        table_add(&r->rows, &row->link, hash);
    }
    row->count++;
    row->time_ms = r->now_ms;
    list_remove(&row->member);
    list_push(&r->by_age, &row->member);
}

struct denial_row *denials_next(const struct denials *r, const struct denial_row *after)
{
    struct list *older = after == NULL ? r->by_age.prev : after->member.prev;

    if (r->rows.count == 0 || older == &r->by_age) return NULL;
    return CONTAINER_OF(older, struct denial_row, member);
}
