/* fields.h -- reads single fields of a call's MessagePack arguments or result. Malformed input reads
 * as an absent field. */
#ifndef CORE_RESOLVER_LOCKS_FIELDS_H
#define CORE_RESOLVER_LOCKS_FIELDS_H

#include "core/base/bytes.h"

/* Returns a reader at the value of this key. It is empty if the map has no such key. */
struct reader packed_field(struct bytes map, struct bytes name);
/* The same, but it also searches beyond the first 128 KiB. */
struct reader packed_field_anywhere(struct bytes map, struct bytes name);

/* These consume one value, or the head of a list. */
struct bytes packed_path(struct reader *r); /* null unless it is a valid path */
struct bytes packed_text(struct reader *r); /* null unless it is text */
uint64_t packed_uint(struct reader *r, uint64_t otherwise);
uint64_t packed_list(struct reader *r); /* its length; 0 for other values */

#endif
