#include "tests/lib/storage/cold_disk.h"

static void touch(struct cold_disk *d, struct bytes key)
{
    const uint64_t block = d->read_us == 0 ? 0 : hash_bytes(key, 0) % COLD_DISK_BLOCKS;
    const uint64_t bit = UINT64_C(1) << block % 64;

    if (d->read_us == 0 || (d->warm[block / 64] & bit) != 0) return;
    d->warm[block / 64] |= bit;
    d->far.reads++;
    if (!d->is_ahead) d->far.took_us += d->read_us;
    if (!d->is_ahead) d->far.waited_us += d->read_us;
}

static bool cold_get(struct kv_view *v, struct bytes key, uint64_t hash,
                     struct bytes *value)
{
    struct cold_disk *d = (struct cold_disk *) v;
    const bool found = d->cells->get(d->cells, key, hash, value);

    if (found || key.ptr[0] != 'q') touch(d, key);
    return found;
}

static bool cold_seek(struct kv_view *v, struct bytes prefix, struct bytes from,
                      enum kv_direction direction, struct buf *key)
{
    struct cold_disk *d = (struct cold_disk *) v;
    const bool found = kv_seek(d->cells, prefix, from, direction, key);

    if (found && hash_bytes(buf_bytes(key), 1) % COLD_DISK_LISTED == 0)
        touch(d, buf_bytes(key));
    if (found && d->pause_every > 0 && d->far.slice_us > 0 &&
        d->far.pause.after_us == d->far.slice_us)
        d->far.pause.is_reached = hash_u64(++d->pausable_seeks, 2) % d->pause_every == 0;
    return found;
}

void cold_disk_init(struct cold_disk *d, struct kv_view *cells)
{
    *d = (struct cold_disk){ .view = { cells->seed, cold_get, cold_seek, &d->far },
                             .cells = cells };
}

void cold_disk_chill(struct cold_disk *d, uint32_t read_us)
{
    d->read_us = read_us;
    memset(d->warm, 0, sizeof d->warm);
}
