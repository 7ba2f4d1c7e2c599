/* base64.h -- Base64 (RFC 4648, with padding), also as the JSON form of binary data. */
#ifndef CORE_TLS_BASE64_H
#define CORE_TLS_BASE64_H

#include "core/base/bytes.h"

void base64_put(struct buf *out, struct bytes data);
/* Decodes into `out`, which has room for text.len / 4 * 3 bytes. False: the text is not
 * Base64. White space is not allowed. */
bool base64_read(struct bytes text, uint8_t *out, size_t *len);

void json_put_base64(struct buf *out, struct bytes data); /* quoted */
/* Appends a JSON string, or {"base64": "..."} if the data is not UTF-8. */
void json_put_bytes(struct buf *out, struct bytes data);

#endif
