#include "core/tree/creators.h"

#include "core/base/level.h"
#include "core/tree/sequence.h"
#include "core/tree/tx_inside.h"

/* The first slot is the highest, because cversion shows the lowest 31 bits. */
enum { SLOT_BITS = 21, SLOT_MASK = (1 << SLOT_BITS) - 1, FIRST_SHIFT = 2 * SLOT_BITS };

/* Never 0. The value is stored, so the hash (FNV-1a) must not change. */
static uint64_t slot_of(const char *owner)
{
    uint32_t hash = 2166136261u;

    for (; *owner != '\0'; owner++) hash = (hash ^ (uint8_t) *owner) * 16777619u;
    return 1 + hash % SLOT_MASK;
}

static bool has_slot(uint64_t record, uint64_t slot)
{
    for (; record != 0; record >>= SLOT_BITS) {
        if ((record & SLOT_MASK) == slot) return true;
    }
    return false;
}

/* `who` runs from the innermost owner outwards. */
static uint64_t record_of(const struct permission_request *who)
{
    uint64_t record = 0;

    for (; who != NULL && who->owner != NULL; who = who->around) {
        const uint64_t slot = slot_of(who->owner);

        if (!has_slot(record, slot)) record = slot << FIRST_SHIFT | record >> SLOT_BITS;
    }
    return record;
}

void creators_record(struct tx *t, struct bytes path)
{
    const struct op mark = { .kind = OP_SET,
                             .path = BYTES_LIT(TREE_OWNERS),
                             .data = BYTES_LIT("") };
    struct node owners;

    if (t->by == 0 && t->who == NULL) return;
    if (!node_find(&t->over.view, mark.path, &owners)) return;
    if (owners.version == 0) {
        const struct tx_unasked unasked = tx_unasked_begin(t);

        tx_append_uncounted(t, &mark);
        tx_unasked_end(t, unasked);
    }
    const uint64_t record = record_of(t->who);

    if (record != 0) tx_append_sequence(t, path, record);
}

bool creators_include(struct tx *t, const struct node *n,
                      const struct permission_request *owner)
{
    struct node owners;

    if (n->created != 0) return has_slot(n->created, slot_of(owner->owner));
    return n->czxid > owner->owner_since &&
           node_find(&t->over.view, BYTES_LIT(TREE_OWNERS), &owners) &&
           (owners.version == 0 || n->czxid < owners.mzxid);
}

bool creators_include_others(const struct node *n, const char *user)
{
    return n->created != 0 && n->created != slot_of(user) << FIRST_SHIFT;
}

bool creators_may_share(struct tx *t, struct bytes path)
{
    const struct permission_request *who = t->who;
    uint8_t room[KV_ID_KEY_BYTES];
    struct bytes cell;
    struct node n;

    if (!node_find(&t->over.view, path, &n)) return false;
    if (creators_include(t, &n, who) ||
        who->may(who, PERMISSION_ADMIN | PERMISSION_ALONE, path))
        return true;
    return kv_get(&t->over.view, kv_id_key(room, 'w', n.owner), &cell) &&
           bytes_equal(bytes_cut(&cell, 0), bytes_str(who->owner));
}
