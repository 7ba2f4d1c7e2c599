/* trial_reads.h -- counts how often the leader of a trial reads certain nodes, as a measure of its
 * work. */
#ifndef TESTS_LIB_TRIAL_READS_H
#define TESTS_LIB_TRIAL_READS_H

#include "core/resolver/inside.h"
#include "tests/lib/recipes/trial_one.h"

static struct {
    bool (*get)(struct kv_view *v, struct bytes key, uint64_t hash, struct bytes *value);
    struct buf prefix;
    uint64_t count;
} reads;

static inline bool reads_get(struct kv_view *v, struct bytes key, uint64_t hash,
                             struct bytes *value)
{
    reads.count += bytes_begin_with(key, buf_bytes(&reads.prefix));
    return reads.get(v, key, hash, value);
}

/* Counts the children of `parent` whose names start with `name`. */
static inline void reads_begin(const char *parent, const char *name)
{
    node_children_prefix(&reads.prefix, bytes_str(parent));
    buf_put_text(&reads.prefix, name);
    reads.count = 0;
    reads.get = t.resolver->pending.view.get;
    t.resolver->pending.view.get = reads_get;
}

static inline uint64_t reads_end(void)
{
    t.resolver->pending.view.get = reads.get;
    buf_fini(&reads.prefix);
    return reads.count;
}

#endif
