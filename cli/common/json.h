/* json.h -- the JSON output of commands. */
#ifndef CLI_COMMON_JSON_H
#define CLI_COMMON_JSON_H

#include "core/json/json.h"

/* Appends the JSON form of the value and a newline. */
void json_put_line(struct buf *out, const msgpack_object *value);
/* Appends a node's data: null, a string, or a base64 string if the data is not UTF-8. */
void json_put_data(struct buf *out, struct bytes data);
/* The same as a further member of an object, named "data" or "data_base64". */
void json_put_data_member(struct buf *out, struct bytes data);
/* Appends `before` as it is, and then `text` as a string. */
void json_put_after(struct buf *out, const char *before, const char *text);

#endif
