#include "core/resolver/deployment/kept_results.h"

#include <stdlib.h>

struct kept_results *kept_of(struct list *all, struct bytes user, uint64_t seed,
                             uint64_t now_ms)
{
    struct kept_results *k = NULL;

    LIST_EACH(at, all)
    {
        struct kept_results *one = CONTAINER_OF(at, struct kept_results, member);

        if (bytes_equal(bytes_str(one->user), user)) k = one;
    }
    if (k == NULL) {
        k = mem_zalloc(sizeof *k);
        list_init(&k->member);
        if (user.len > 0) memcpy(k->user, user.ptr, user.len);
        kv_overlay_init(&k->loads, NULL, seed);
        kv_overlay_init(&k->checks, NULL, seed);
    }
    list_remove(&k->member);
    list_push(all, &k->member);
    k->used_ms = now_ms;
    return k;
}

void kept_expire(struct list *all, uint64_t now_ms)
{
    LIST_EACH_SAFE(at, after, all)
    {
        struct kept_results *k = CONTAINER_OF(at, struct kept_results, member);

        if (now_ms < k->used_ms + KEPT_IDLE_MS) return;
        list_remove(&k->member);
        kv_overlay_fini(&k->loads);
        kv_overlay_fini(&k->checks);
        free(k);
    }
}

bool kept_is_full(const struct kv_overlay *o)
{
    enum { ENTRY_BYTES = 64 };

    return o->bytes + o->count * ENTRY_BYTES > KEPT_BYTES_MAX;
}
