/* api_fields.h -- encodes the fields of the JSON objects that /api/... returns. */
#ifndef CORE_SERVER_ADMIN_API_FIELDS_H
#define CORE_SERVER_ADMIN_API_FIELDS_H

#include "core/base/bytes.h"

void json_item(struct buf *out);                  /* begins an object of a list */
void json_key(struct buf *out, const char *name); /* with the comma before it */
void json_number(struct buf *out, const char *name, int64_t value);
/* Encoded as a string, because browsers represent integers only up to 2^53. */
void json_id(struct buf *out, const char *name, uint64_t value);
void json_bool(struct buf *out, const char *name, bool value);
/* Bytes that are not UTF-8 come as {base64}. */
void json_text(struct buf *out, const char *name, struct bytes value);

/* The field "next": the key at which a page ended, in hexadecimal. */
void api_cursor_put(struct buf *out, struct bytes at);
void api_cursor_read(struct bytes text, struct buf *at);

#endif
