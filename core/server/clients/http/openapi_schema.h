/* openapi_schema.h -- converts the types of declarations (docs/recipes/declarations.md) to the
 * schemas of OpenAPI 3.0. The host has validated the declarations, and limited their depth. */
#ifndef CORE_SERVER_CLIENTS_HTTP_OPENAPI_SCHEMA_H
#define CORE_SERVER_CLIENTS_HTTP_OPENAPI_SCHEMA_H

#include "core/rpc/rpc.h"

#define JSON(...) #__VA_ARGS__ /* a string literal without escaped quotes */

/* Both take a function's declaration, which is false if the function has none. */
void openapi_put_arguments(struct buf *out, const msgpack_object *function);
void openapi_put_result(struct buf *out, const msgpack_object *function);

/* Appends a comma, unless an object or an array has just begun. */
void openapi_put_comma(struct buf *out);
/* Appends a member to an object, unless `text` is missing or is not UTF-8. */
void openapi_put_text(struct buf *out, const char *name, struct bytes text);

#endif
