#include "core/server/clients/msgpack/oversized.h"

#include "core/base/check.h"

/* Returns the width of the length field of a str or bin, or 0 for other types and for short
 * strings. */
static size_t length_width(uint8_t format)
{
    if (format == 0xc5 || format == 0xda) return 2;
    return format == 0xc6 || format == 0xdb ? 4 : 0;
}

uint64_t oversized_shorten(struct rpc_scan *scan, struct buf *in)
{
    if (scan->at <= in->len) return 0;
    CHECK(scan->last < in->len);
    uint8_t *value = in->ptr + scan->last;
    const size_t width = length_width(value[0]);

    if (width == 0) return 0;
    CHECK(scan->last + 1 + width <= in->len);
    memset(value + 1, 0, width); /* sets the value's length to 0 */
    const uint64_t left = scan->at - in->len;
    in->len = scan->at = scan->last + 1 + width;
    return left;
}
