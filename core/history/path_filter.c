#include "core/history/path_filter.h"

#include <stdlib.h>

#include "core/base/hash.h"
#include "core/tree/path.h"

enum {
    WORDS = 8192,  /* 64 KiB: about ten bits for each record of a full segment */
    DEPTH_MAX = 8, /* deeper ancestors are found through the one at this depth */
    SEED_NODE = 0,
    SEED_ANCESTOR = 1,
};

void path_filter_fini(struct path_filter *f)
{
    free(f->words);
    *f = (struct path_filter){ 0 };
}

static uint64_t bits_of(uint64_t hash)
{
    const uint64_t one = 1;

    return one << (hash >> 58) | one << (hash >> 52 & 63) | one << (hash >> 46 & 63) |
           one << (hash >> 40 & 63);
}

static void add(struct path_filter *f, uint64_t hash)
{
    f->words[hash % WORDS] |= bits_of(hash);
}

static bool has(const struct path_filter *f, uint64_t hash)
{
    return (f->words[hash % WORDS] & bits_of(hash)) == bits_of(hash);
}

/* Returns the prefix of `path` that has one more name than the one of length `len`. */
static struct bytes descend(struct bytes path, size_t len)
{
    const uint8_t *slash = memchr(path.ptr + len + 1, '/', path.len - len - 1);

    return slash == NULL ? path : bytes_of(path.ptr, (size_t) (slash - path.ptr));
}

void path_filter_add(struct path_filter *f, struct bytes path)
{
    const uint8_t *slash = memrchr(path.ptr, '/', path.len);
    const struct bytes parent =
        bytes_of(path.ptr, slash == NULL ? 0 : (size_t) (slash - path.ptr));
    const uint64_t hash = hash_bytes(parent, SEED_ANCESTOR);
    struct bytes ancestor = { 0 };

    if (f->words == NULL) f->words = mem_zalloc(WORDS * sizeof f->words[0]);
    add(f, hash_bytes(path, SEED_NODE));
    if (hash == f->last_parent) return;
    f->last_parent = hash;
    for (unsigned depth = 0; depth < DEPTH_MAX && ancestor.len < parent.len; depth++) {
        ancestor = descend(parent, ancestor.len);
        add(f, hash_bytes(ancestor, SEED_ANCESTOR));
    }
}

bool path_filter_may_have(const struct path_filter *f, struct bytes path, bool recursive)
{
    struct bytes ancestor = { 0 };

    if (f->words == NULL) return false;
    if (has(f, hash_bytes(path, SEED_NODE))) return true;
    if (!recursive || path_is_root(path)) return recursive;
    for (unsigned depth = 0; depth < DEPTH_MAX && ancestor.len < path.len; depth++)
        ancestor = descend(path, ancestor.len);
    return has(f, hash_bytes(ancestor, SEED_ANCESTOR));
}
