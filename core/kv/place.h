/* place.h -- reads a cell and then changes it, with one lookup.
 *
 * A place is a key, its hash and the overlay's own entry of that key. It borrows the key. It is
 * good for one change, and only until that key is changed in another way or the overlay is
 * emptied. Other keys may change meanwhile. Pure. */
#ifndef CORE_KV_PLACE_H
#define CORE_KV_PLACE_H

#include "core/kv/kv.h"

struct kv_place {
    struct bytes key;
    uint64_t hash;
    struct kv_entry *own; /* NULL: the overlay has no change of this key */
};

/* Finds the place without asking the layers below. */
void kv_locate(const struct kv_overlay *o, struct bytes key, struct kv_place *at);
/* As kv_get(), and finds the place whether or not the key exists. */
bool kv_get_place(const struct kv_overlay *o, struct bytes key, struct kv_place *at,
                  struct bytes *value);

/* As kv_put() of `head` followed by `tail`. Only `tail` may borrow from the old value. If it
 * already lies where it belongs, it is not copied. */
void kv_put_at(struct kv_overlay *o, const struct kv_place *at, struct bytes head,
               struct bytes tail, uint64_t stamp);
/* The same as kv_delete(). */
void kv_delete_at(struct kv_overlay *o, const struct kv_place *at, uint64_t stamp);
/* The same as kv_put_new(). */
void kv_put_new_at(struct kv_overlay *o, const struct kv_place *at, struct bytes head,
                   struct bytes tail, uint64_t stamp);

#endif
