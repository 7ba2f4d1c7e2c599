#include "core/state/absent.h"

#include <stdlib.h>

enum {
    PLACES = 4096, /* each call on a lock asks for three keys that are not there */
    KEY_BYTES_MAX = 116, /* longer ones are not kept */
};

struct absent_key {
    uint64_t hash;
    uint32_t len; /* 0: nobody is here */
    uint8_t key[KEY_BYTES_MAX];
};

void absent_init(struct absent *a)
{
    a->places = mem_zalloc(PLACES * sizeof *a->places);
}

void absent_fini(struct absent *a)
{
    free(a->places);
    a->places = NULL;
}

static struct absent_key *place_of(const struct absent *a, uint64_t hash)
{
    return &a->places[hash % PLACES];
}

bool absent_has(const struct absent *a, struct bytes key, uint64_t hash)
{
    const struct absent_key *k = place_of(a, hash);

    return k->len > 0 && k->hash == hash && bytes_equal(bytes_of(k->key, k->len), key);
}

void absent_put(struct absent *a, struct bytes key, uint64_t hash)
{
    struct absent_key *k = place_of(a, hash);

    if (key.len == 0 || key.len > KEY_BYTES_MAX) return;
    k->hash = hash;
    k->len = (uint32_t)key.len;
    memcpy(k->key, key.ptr, key.len);
}

void absent_drop(struct absent *a, uint64_t hash)
{
    struct absent_key *k = place_of(a, hash);

    if (k->hash == hash) k->len = 0;
}
