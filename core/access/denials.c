#include "core/access/denials.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/hash.h"

void denials_fini(struct denials *r)
{
    for (int i = 0; r->row != NULL && i < DENIALS_MAX; i++) buf_fini(&r->row[i].path);
    free(r->row);
    r->row = NULL;
}

/* Returns the row with this hash, or else a free row, or else the oldest row. */
static struct denial_row *place_of(const struct denials *r, uint64_t hash)
{
    struct denial_row *oldest = &r->row[0];

    for (int i = 0; i < DENIALS_MAX; i++) {
        struct denial_row *row = &r->row[i];

        if (row->hash == hash) return row;
        if (row->order < oldest->order) oldest = row;
    }
    return oldest;
}

void denials_add(struct denials *r, uint64_t by, const char *right, struct bytes path)
{
    if (r == NULL) return;
    if (r->row == NULL) r->row = mem_zalloc(DENIALS_MAX * sizeof *r->row);
    const uint64_t hash = hash_bytes(path, hash_bytes(bytes_str(right), by)) | 1;
    struct denial_row *row = place_of(r, hash);

    if (row->hash != hash) {
        struct buf room = row->path;

        buf_clear(&room);
        buf_put_bytes_raw(&room, path);
        *row = (struct denial_row){ .by = by, .path = room, .hash = hash };
        snprintf(row->right, sizeof row->right, "%s", right);
    }
    row->count++;
    row->time_ms = r->now_ms;
    row->order = ++r->orders;
}

struct denial_row *denials_next(const struct denials *r, const struct denial_row *after)
{
    struct denial_row *next = NULL;

    for (int i = 0; r->row != NULL && i < DENIALS_MAX; i++) {
        struct denial_row *row = &r->row[i];

        if (row->hash == 0 || (after != NULL && row->order >= after->order)) continue;
        if (next == NULL || row->order > next->order) next = row;
    }
    return next;
}
