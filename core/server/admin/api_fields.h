/* api_fields.h -- encodes the fields of the JSON objects that /api/... returns. */
#ifndef CORE_SERVER_ADMIN_API_FIELDS_H
#define CORE_SERVER_ADMIN_API_FIELDS_H

#include "core/base/bytes.h"

void json_item(struct buf *out); /* begins the next object in a JSON array */
/* Appends a field name, after a comma if needed. */
void json_key(struct buf *out, const char *name);
void json_number(struct buf *out, const char *name, int64_t value);
/* Appends a 64-bit ID as a string, because browsers represent integers only up to 2^53. */
void json_id(struct buf *out, const char *name, uint64_t value);
void json_bool(struct buf *out, const char *name, bool value);
/* Bytes that are not UTF-8 are encoded as {base64}. */
void json_text(struct buf *out, const char *name, struct bytes value);

/* Appends the field "next", which is the key at which a page ended, in hexadecimal. */
void api_cursor_put(struct buf *out, struct bytes at);
void api_cursor_read(struct bytes text, struct buf *at);

#endif
