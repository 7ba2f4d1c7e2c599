#include "core/resolver/txn/pending_names.h"

#include "core/resolver/txn/state.h"

enum kv_step pending_next_name(struct resolver *r, struct bytes directory, struct buf *name)
{
    struct kv_pausable pausable;
    struct buf next = { 0 };
    uint32_t *pauses = &r->name_pauses;
    bool is_paused = false;
    struct kv_view *v = kv_pausable_init(&pausable, &r->pending.view, *pauses, &is_paused);
    const bool found = node_child_next(v, directory, buf_bytes(name), KV_FORWARD, &next);

    *pauses = is_paused ? *pauses + 1 : 0;
    if (found) {
        buf_fini(name);
        *name = next;
        return KV_FOUND;
    }
    buf_fini(&next);
    return is_paused ? KV_PAUSED : KV_NONE;
}
