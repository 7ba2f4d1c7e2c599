#include "core/history/path_filter.h"

#include <stdlib.h>

#include "core/base/hash.h"
#include "core/tree/path.h"

enum {
    WORDS = 8192, /* 64 KiB: about ten bits for each record of a full segment */
    PROBES = 4,
    DEPTH_MAX = 8, /* deeper ancestors are found through the one at this depth */
    SEED_NODE = 0,
    SEED_ANCESTOR = 1,
};

void path_filter_fini(struct path_filter *f)
{
    free(f->words);
    *f = (struct path_filter){ 0 };
}

static void add(struct path_filter *f, uint64_t hash, uint64_t stripe)
{
    for (int i = 0; i < PROBES; i++, hash /= WORDS) f->words[hash % WORDS] |= stripe;
}

static uint64_t find(const struct path_filter *f, uint64_t hash)
{
    uint64_t stripes = UINT64_MAX;

    for (int i = 0; i < PROBES; i++, hash /= WORDS) stripes &= f->words[hash % WORDS];
    return stripes;
}

/* Returns the prefix of `path` that has one more name than the one of length `len`. */
static struct bytes descend(struct bytes path, size_t len)
{
    const uint8_t *slash = memchr(path.ptr + len + 1, '/', path.len - len - 1);

    return slash == NULL ? path : bytes_of(path.ptr, (size_t) (slash - path.ptr));
}

void path_filter_add(struct path_filter *f, struct bytes path, uint64_t stripe)
{
    const uint8_t *slash = memrchr(path.ptr, '/', path.len);
    const struct bytes parent =
        bytes_of(path.ptr, slash == NULL ? 0 : (size_t) (slash - path.ptr));
    const uint64_t hash = hash_bytes(parent, SEED_ANCESTOR);
    struct bytes ancestor = { 0 };

    if (f->words == NULL) f->words = mem_zalloc(WORDS * sizeof f->words[0]);
    add(f, hash_bytes(path, SEED_NODE), stripe);
    if (hash == f->last_parent && stripe == f->last_stripe) return;
    f->last_parent = hash;
    f->last_stripe = stripe;
    for (unsigned depth = 0; depth < DEPTH_MAX && ancestor.len < parent.len; depth++) {
        ancestor = descend(parent, ancestor.len);
        add(f, hash_bytes(ancestor, SEED_ANCESTOR), stripe);
    }
}

uint64_t path_filter_find(const struct path_filter *f, struct bytes path, bool recursive)
{
    struct bytes ancestor = { 0 };

    if (f->words == NULL) return 0;
    const uint64_t stripes = find(f, hash_bytes(path, SEED_NODE));

    if (!recursive) return stripes;
    if (path_is_root(path)) return UINT64_MAX;
    for (unsigned depth = 0; depth < DEPTH_MAX && ancestor.len < path.len; depth++)
        ancestor = descend(path, ancestor.len);
    return stripes | find(f, hash_bytes(ancestor, SEED_ANCESTOR));
}
