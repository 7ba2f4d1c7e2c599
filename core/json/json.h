/* json.h -- strict JSON (RFC 8259) to and from MessagePack, for the shell and HTTP.
 *
 *     JSON                    MessagePack
 *     integer                 int, in its shortest form; one that does not fit in 64 bits,
 *                             signed or unsigned, is rejected and never rounded
 *     1.5, 1e3                float 64
 *     "text"                  str; when printing, also a bin that is UTF-8
 *     object                  map with str keys; a duplicate key is rejected
 *     {"base64": "..."}       when printing, a bin that is not UTF-8
 *     null                    nil; when printing, also a float that is not finite
 */
#ifndef CORE_JSON_JSON_H
#define CORE_JSON_JSON_H

#include <msgpack.h>

#include "core/base/json.h"
#include "core/base/limits.h"
#include "core/base/os_input.h"
#include "core/tls/base64.h"

/* A request's envelope takes two levels of RPC_DEPTH_MAX, and its root is one. */
enum { JSON_DEPTH_MAX = RPC_DEPTH_MAX - 3 };

/* Appends the MessagePack form of exactly one JSON value. False: *why says what is wrong
 * and where (valid until this thread's next call). */
bool json_to_msgpack(struct bytes text, struct buf *out, const char **why);
/* The same for a stream, which it stops reading at the first error. After false, check the
 * stream's status first: it may have failed or exceeded its limit. */
bool json_stream_to_msgpack(struct os_input *stream, struct buf *out, const char **why);

/* Appends the JSON form, on one line. */
void json_from_msgpack(struct buf *out, const msgpack_object *value);

#endif
