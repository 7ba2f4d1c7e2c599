/* jute.h -- the encoding of ZooKeeper's protocol. Numbers are big-endian. Strings,
 * buffers and lists have a length prefix, and a length of -1 means null.
 *
 * Decoding uses `struct reader`: truncated or invalid input sets `bad`, which the caller
 * checks once at the end. Decoded values borrow from the input. Pure. */
#ifndef CORE_JUTE_JUTE_H
#define CORE_JUTE_JUTE_H

#include "core/base/bytes.h"

/* --- decoding --- */

int32_t jute_int(struct reader *r);
int64_t jute_long(struct reader *r);
bool jute_bool(struct reader *r);
/* Reads a string or a buffer. A null value has a NULL `ptr`. */
struct bytes jute_bytes(struct reader *r);

struct jute_list {
    int32_t count; /* -1 for a null list */
    struct reader items;
};
struct jute_acl {
    int32_t permissions;
    struct bytes scheme, id;
};

/* Reads a list and validates every item, so that iterating over the list cannot fail. Null
 * strings are rejected. */
struct jute_list jute_strings(struct reader *r);
struct jute_list jute_acls(struct reader *r);
/* Returns false at the end of the list. */
bool jute_string_next(struct jute_list *l, struct bytes *s);
bool jute_acl_next(struct jute_list *l, struct jute_acl *a);

/* --- encoding: each function appends --- */

void jute_put_int(struct buf *out, int32_t v);
void jute_put_long(struct buf *out, int64_t v);
void jute_put_bool(struct buf *out, bool v);
void jute_put_bytes(struct buf *out, struct bytes s);
/* Overwrites the integer at offset `at`, to fill in a length that was not known earlier. */
void jute_set_int(struct buf *out, size_t at, int32_t v);

#endif
