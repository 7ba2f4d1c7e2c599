/* tx_large_rig.h -- large nodes and many children, on top of tx_rig.h. */
#ifndef TESTS_LIB_TX_LARGE_RIG_H
#define TESTS_LIB_TX_LARGE_RIG_H

#include <stdio.h>

#include "tests/lib/machine/tx_rig.h"

enum { MIB = 1 << 20 };

static uint8_t large[MIB];

static inline struct bytes child(const char *parent, int i)
{
    static char path[2 * PATH_BYTES_MAX];

    snprintf(path, sizeof path, "%s/%d", parent, i);
    return bytes_str(path);
}

static inline void plant(const char *parent, int children, size_t child_bytes)
{
    IS(create(parent, 0), 0);
    for (int i = 0; i < children; i++) {
        if (t.ops.len > MIB || t.ops_count == MULTI_OPS_MAX) keep_tx();
        OK(tx_create(&t, child(parent, i), bytes_of(large, child_bytes), 0, &created) == 0);
    }
    keep_tx();
}

static inline void enlarge(const char *path, size_t bytes)
{
    IS(tx_set(&t, bytes_str(path), bytes_of(large, bytes), -1), 0);
    keep_tx();
}

static inline int create_until_rejected(const char *parent)
{
    int count = 0;

    while (tx_create(&t, child(parent, count), BYTES_LIT(""), 0, &created) == 0) count++;
    return count;
}

#endif
