/* jute.h -- the encoding of ZooKeeper's protocol. Numbers are big-endian. Strings,
 * buffers and lists have a length prefix, and a length of -1 means null.
 *
 * Decoding uses `struct reader`: truncated or invalid input sets `bad`, which the caller
 * checks once at the end. Decoded values borrow from the input. Pure. */
#ifndef CORE_JUTE_JUTE_H
#define CORE_JUTE_JUTE_H

#include "core/base/bytes.h"

/* --- in --- */

int32_t jute_int(struct reader *r);
int64_t jute_long(struct reader *r);
bool jute_bool(struct reader *r);
struct bytes jute_bytes(struct reader *r); /* a string or a buffer; ptr NULL: null */

struct jute_list {
    int32_t count; /* -1: null */
    struct reader items;
};
struct jute_acl {
    int32_t permissions;
    struct bytes scheme, id;
};

/* Validates every item, so that iterating over them cannot fail. No string is null. */
struct jute_list jute_strings(struct reader *r);
struct jute_list jute_acls(struct reader *r);
bool jute_string_next(struct jute_list *l, struct bytes *s); /* false: the end */
bool jute_acl_next(struct jute_list *l, struct jute_acl *a);

/* --- out: each appends --- */

void jute_put_int(struct buf *out, int32_t v);
void jute_put_long(struct buf *out, int64_t v);
void jute_put_bool(struct buf *out, bool v);
void jute_put_bytes(struct buf *out, struct bytes s);
void jute_set_int(struct buf *out, size_t at, int32_t v); /* a length, once it is known */

#endif
