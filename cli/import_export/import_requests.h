/* import_requests.h -- what the requests of imports, copies and restores have in common. */
#ifndef CLI_IMPORT_EXPORT_IMPORT_REQUESTS_H
#define CLI_IMPORT_EXPORT_IMPORT_REQUESTS_H

#include "core/rpc/rpc.h"

static inline void pack_named_int(struct buf *out, const char *name, int64_t value)
{
    pack_cstr(out, name);
    pack_int(out, value);
}

/* A server reports a missing node with a long path as too large. */
static inline bool import_is_absent(int code, const char *path)
{
    return code == ERR_NO_NODE || (code == ERR_TOO_LARGE && strlen(path) > PATH_BYTES_MAX);
}

/* A transaction with fewer changes may succeed. The budget is that of its triggers. */
static inline bool import_is_too_expensive(int code)
{
    return code == ERR_TOO_LARGE || code == ERR_OVER_BUDGET;
}

/* The errors of a 0.2.0 server, a 0.2.0 leader, and a cluster below format level 3. */
static inline bool import_is_unsupported(int code)
{
    return code == ERR_BAD_PARAMS || code == ERR_BAD_MESSAGE || code == ERR_BAD_OPTION;
}

#endif
