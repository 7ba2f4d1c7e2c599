#include "cli/common/fetch.h"

#include <stdarg.h>
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/fields.h"

static void on_node(void *ctx, const msgpack_object *result)
{
    const msgpack_object *stat = rpc_member(result, "stat");
    const struct bytes data = field_bytes(result, "data");
    struct fetched_node *n = ctx;

    buf_put_bytes_raw(&n->data, data);
    n->has_data = data.ptr != NULL;
    n->version = field_uint(stat, "version");
    n->czxid = field_uint(stat, "czxid");
    n->mzxid = field_uint(stat, "mzxid");
    n->ctime_ms = field_uint(stat, "ctime");
    n->mtime_ms = field_uint(stat, "mtime");
    n->children = field_uint(stat, "numChildren");
}

int fetch_node(const struct options *o, struct remote *remote, struct fetched_node *node,
               const char *format, ...)
{
    char path[LONG_PATH_BYTES_MAX +
              2]; /* a truncated path is still too long for the server */
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(path, sizeof path, format, arguments);
    va_end(arguments);
    buf_clear(&node->data);
    *node = (struct fetched_node){ .data = node->data };
    return ask_about(o, remote, METHOD_GET, bytes_str(path), on_node, node);
}
