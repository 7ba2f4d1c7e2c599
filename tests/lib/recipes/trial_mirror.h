/* trial_mirror.h -- a mirror's lease of one second, which no client returns. */
#ifndef TESTS_LIB_RECIPES_TRIAL_MIRROR_H
#define TESTS_LIB_RECIPES_TRIAL_MIRROR_H

#include "core/resolver/inside.h"
#include "core/resolver/mirrors/mirror_recalls.h"
#include "tests/lib/recipes/trial_deploy.h"

static inline void lease_mirror(const char *path)
{
    const struct mirror_subtrees *all = &t.resolver->mirrors->subtrees;
    struct buf node = { 0 };

    mirror_subtree_node(&node, bytes_str(path));
    buf_put_u8(&node, 0);
    create((const char *) node.ptr, "1000");
    trial_advance(&t, 990);
    OK(recalls_grant(t.resolver, 2, all->fingerprint,
                     mirror_subtrees_containing(all, bytes_str(path)), t.now.now_ms) != 0);
    buf_fini(&node);
}

#endif
