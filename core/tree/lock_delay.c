#include "core/tree/lock_delay.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/tree/grant_layouts.h"
#include "core/tree/grant_record.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"
#include "core/tree/tx_meter.h"

static struct bytes record_path(char room[LOCK_DELAY_PATH_BYTES], uint64_t first,
                                uint64_t second)
{
    snprintf(room, LOCK_DELAY_PATH_BYTES, TREE_LOCK_DELAYS "/%016" PRIx64 "%016" PRIx64,
             first, second);
    return bytes_str(room);
}

static struct bytes public_path(char room[LOCK_DELAY_PATH_BYTES], struct bytes path)
{
    const uint64_t first = hash_bytes(path, 0);

    return record_path(room, first, hash_bytes(path, first));
}

static struct bytes salted_path(char room[LOCK_DELAY_PATH_BYTES], struct bytes path,
                                const struct node *directory)
{
    const uint64_t salt = hash_bytes(directory->data, 0), first = hash_keyed(path, salt);

    return record_path(room, first, hash_keyed(path, salt + first));
}

static void ensure_salt(struct tx *t, struct node *directory)
{
    const struct bytes path = BYTES_LIT(TREE_LOCK_DELAYS);
    char salt[24];

    CHECK(node_find(&t->over.view, path, directory));
    if (directory->data.len > 0) return;
    /* One hash could be inverted, and would reveal the seed to a reader of backups. */
    snprintf(salt, sizeof salt, "%016" PRIx64,
             hash_u64(t->zxid, t->over.view.seed) + hash_u64(~t->zxid, t->over.view.seed));
    tx_append_uncounted(
        t, &(struct op){ .kind = OP_SET, .path = path, .data = bytes_str(salt) });
    CHECK(node_find(&t->over.view, path, directory));
}

static bool delays_directory(struct tx *t, struct bytes path)
{
    struct grant_record record;
    struct node n;

    for (const struct holder_layout *l = LAYOUTS; l < LAYOUTS + LAYOUTS_COUNT; l++) {
        if (l->is_lock && l->is_directory && layout_lock_of(l, path).len > 0) return true;
    }
    return !path_is_root(path_parent(path)) && node_read_head(&t->over.view, path, &n) &&
           grant_record_find(&t->over.view, path, n.czxid, &record) &&
           record.givers.len > 0;
}

/* The swapped halves differ from the record of a grant at the same path. */
static struct bytes directory_path(char room[LOCK_DELAY_PATH_BYTES], struct bytes path,
                                   const struct node *records)
{
    const uint64_t salt = hash_bytes(records->data, 0), first = hash_keyed(path, salt);

    return record_path(room, hash_keyed(path, salt + first), first);
}

/* Data that is not a positive number has the weight 1. */
static uint64_t weight_of(struct bytes data)
{
    uint64_t weight = 0;

    for (size_t i = 0; i < data.len && data.ptr[i] >= '0' && data.ptr[i] <= '9'; i++) {
        weight = 10 * weight + (uint64_t) (data.ptr[i] - '0');
        if (weight >= LOCK_DELAY_WEIGHT_MAX) return LOCK_DELAY_WEIGHT_MAX;
    }
    return weight > 0 ? weight : 1;
}

uint64_t lock_delay_directory_left_ms(struct tx *t, struct bytes directory,
                                      char record[LOCK_DELAY_PATH_BYTES], uint64_t *weight)
{
    struct node n;

    if (!node_find(&t->over.view, BYTES_LIT(TREE_LOCK_DELAYS), &n) ||
        !node_find(&t->over.view, directory_path(record, directory, &n), &n) ||
        n.expires <= t->clock_ms)
        return 0;
    *weight = weight_of(n.data);
    return n.expires - t->clock_ms;
}

static void replace_record(struct tx *t, const struct op *op)
{
    struct node n;

    if (node_find(&t->over.view, op->path, &n)) {
        if (n.children > 0) return;
        tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = op->path });
    }
    tx_append_uncounted(t, op);
}

static void add_to_directory(struct tx *t, struct bytes path, uint64_t delay_ms)
{
    char record[LOCK_DELAY_PATH_BYTES], sum[24];
    uint64_t weight = 0;
    struct node n;
    const uint64_t left_ms =
        lock_delay_directory_left_ms(t, path_parent(path), record, &weight);

    if (weight == LOCK_DELAY_WEIGHT_MAX) {
        if (left_ms >= delay_ms) return;
        delay_ms = (delay_ms + 999) / 1000 * 1000; /* at most 60 more replacements */
    }
    CHECK(node_find(&t->over.view, path, &n));
    snprintf(sum, sizeof sum, "%" PRIu64, weight + weight_of(n.data));
    replace_record(t, &(struct op){ .kind = OP_CREATE,
                                    .path = bytes_str(record),
                                    .data = bytes_str(sum),
                                    .life = NODE_TTL,
                                    .life_ms = left_ms > delay_ms ? left_ms : delay_ms });
}

void lock_delay_start(struct tx *t, struct bytes path, uint64_t delay_ms)
{
    const struct bytes directory = BYTES_LIT(TREE_LOCK_DELAYS);
    char room[LOCK_DELAY_PATH_BYTES], salted_room[LOCK_DELAY_PATH_BYTES];
    struct op op = { .kind = OP_CREATE, .life = NODE_TTL, .life_ms = delay_ms };
    struct node n;

    tx_charge(t, COST_OF_LOCK_DELAY);
    op.path = public_path(room, path);
    if (!tx_ensure_directory(t, path_parent(directory), NODE_STAYS)) return;
    if (!tx_ensure_directory(t, directory, NODE_CONTAINER)) return;
    ensure_salt(t, &n);
    const struct bytes salted = salted_path(salted_room, path, &n);

    op.data = path_name(salted);
    if (node_find(&t->over.view, op.path, &n) && !bytes_equal(n.data, op.data))
        op.path = salted;
    if (!node_find(&t->over.view, op.path, &n) || n.expires < t->clock_ms + delay_ms)
        replace_record(t, &op);
    if (delays_directory(t, path)) add_to_directory(t, path, delay_ms);
}

uint64_t lock_delay_left_ms(struct tx *t, struct bytes path,
                            char record[LOCK_DELAY_PATH_BYTES])
{
    char room[LOCK_DELAY_PATH_BYTES];
    uint64_t expires = 0;
    struct node n;

    /* The directory is cached, also when it is missing. The record of a new name is not. */
    if (!node_find(&t->over.view, BYTES_LIT(TREE_LOCK_DELAYS), &n)) return 0;
    const struct bytes salted = salted_path(room, path, &n);

    if (node_find(&t->over.view, public_path(record, path), &n) &&
        (n.data.len == 0 || bytes_equal(n.data, path_name(salted))))
        expires = n.expires;
    if (node_find(&t->over.view, salted, &n) && n.expires > expires) {
        expires = n.expires;
        memcpy(record, room, sizeof room);
    }
    return expires > t->clock_ms ? expires - t->clock_ms : 0;
}
