/* json.h -- encodes JSON strings (RFC 8259). */
#ifndef CORE_BASE_JSON_H
#define CORE_BASE_JSON_H

#include "core/base/bytes.h"

/* Appends the string, quoted and escaped. */
void json_put_string(struct buf *out, struct bytes utf8);

#endif
