/* json.h -- text as JSON has it (RFC 8259), for whoever prints some. */
#ifndef CORE_BASE_JSON_H
#define CORE_BASE_JSON_H

#include "core/base/bytes.h"

void json_put_string(struct buf *out, struct bytes utf8); /* quoted and escaped */

#endif
