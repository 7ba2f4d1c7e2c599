/* json_acl.h -- a ZooKeeper ACL (core/tree/acl.h) in a file of `tidelock export json`:
 *
 *     [{"scheme":"digest","id":"app:HASH","permissions":31}] */
#ifndef CLI_IMPORT_EXPORT_JSON_ACL_H
#define CLI_IMPORT_EXPORT_JSON_ACL_H

#include <msgpack.h>

#include "core/base/bytes.h"

/* Appends a valid ACL that is not empty as JSON. */
void json_acl_put(struct buf *out, struct bytes acl);
/* Appends the ACL in Jute encoding to the empty `out`. Returns false if the value is no ACL. */
bool json_acl_read(const msgpack_object *value, struct buf *out);

/* The value of a whole number, also of one that is written as 5.0 or 5e0. `value` may be NULL. */
int64_t json_integer(const msgpack_object *value, int64_t otherwise);

#endif
