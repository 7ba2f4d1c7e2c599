#include "core/tree/lock_delay.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/base/hash.h"
#include "core/tree/path.h"
#include "core/tree/tx_inside.h"

/* Two paths with the same hash would share a delay, which is safe. */
struct bytes lock_delay_record_path(char room[LOCK_DELAY_PATH_BYTES], struct bytes path)
{
    const uint64_t first = hash_bytes(path, 0);

    snprintf(room, LOCK_DELAY_PATH_BYTES, TREE_LOCK_DELAYS "/%016" PRIx64 "%016" PRIx64,
             first, hash_bytes(path, first));
    return bytes_str(room);
}

/* Returns false if an administrator has put an ephemeral node in its place. */
static bool ensure_directory(struct tx *t, struct bytes path, enum node_life life)
{
    struct node n;

    if (node_find(&t->over.view, path, &n)) return n.owner == 0;
    tx_append_uncounted(t, &(struct op){ .kind = OP_CREATE, .path = path, .life = life });
    return true;
}

void lock_delay_start(struct tx *t, struct bytes path, uint64_t delay_ms)
{
    const struct bytes directory = BYTES_LIT(TREE_LOCK_DELAYS);
    char room[LOCK_DELAY_PATH_BYTES];
    struct op op = { .kind = OP_CREATE, .life = NODE_TTL, .life_ms = delay_ms };
    struct node old;

    op.path = lock_delay_record_path(room, path);
    if (!ensure_directory(t, path_parent(directory), NODE_STAYS)) return;
    if (!ensure_directory(t, directory, NODE_CONTAINER)) return;
    if (node_find(&t->over.view, op.path, &old)) {
        if (old.children > 0 || old.expires >= t->clock_ms + delay_ms) return;
        tx_append_uncounted(t, &(struct op){ .kind = OP_DELETE, .path = op.path });
    }
    tx_append_uncounted(t, &op);
}

uint64_t lock_delay_left_ms(struct tx *t, struct bytes path)
{
    char room[LOCK_DELAY_PATH_BYTES];
    struct node n;

    /* The directory is cached, also when it is missing. The record of a new name is not. */
    if (!node_find(&t->over.view, BYTES_LIT(TREE_LOCK_DELAYS), &n)) return 0;
    if (!node_find(&t->over.view, lock_delay_record_path(room, path), &n)) return 0;
    return n.expires > t->clock_ms ? n.expires - t->clock_ms : 0;
}
