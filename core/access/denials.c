#include "core/access/denials.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/hash.h"

void refusals_fini(struct refusals *r)
{
    for (int i = 0; r->row != NULL && i < REFUSALS_MAX; i++) buf_fini(&r->row[i].path);
    free(r->row);
    r->row = NULL;
}

/* The equal one, else a free one, else the oldest. */
static struct refusal_row *place_of(const struct refusals *r, uint64_t hash)
{
    struct refusal_row *oldest = &r->row[0];

    for (int i = 0; i < REFUSALS_MAX; i++) {
        struct refusal_row *row = &r->row[i];

        if (row->hash == hash) return row;
        if (row->order < oldest->order) oldest = row;
    }
    return oldest;
}

void refusals_add(struct refusals *r, uint64_t by, const char *right, struct bytes path)
{
    if (r == NULL) return;
    if (r->row == NULL) r->row = mem_zalloc(REFUSALS_MAX * sizeof *r->row);
    const uint64_t hash = hash_bytes(path, hash_bytes(bytes_str(right), by)) | 1;
    struct refusal_row *row = place_of(r, hash);

    if (row->hash != hash) {
        struct buf room = row->path;

        buf_clear(&room);
        buf_put_bytes_raw(&room, path);
        *row = (struct refusal_row){ .by = by, .path = room, .hash = hash };
        snprintf(row->right, sizeof row->right, "%s", right);
    }
    row->count++;
    row->time_ms = r->now_ms;
    row->order = ++r->orders;
}

struct refusal_row *refusals_next(const struct refusals *r, const struct refusal_row *after)
{
    struct refusal_row *next = NULL;

    for (int i = 0; r->row != NULL && i < REFUSALS_MAX; i++) {
        struct refusal_row *row = &r->row[i];

        if (row->hash == 0 || (after != NULL && row->order >= after->order)) continue;
        if (next == NULL || row->order > next->order) next = row;
    }
    return next;
}
