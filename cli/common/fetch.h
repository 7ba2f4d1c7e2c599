/* fetch.h -- reads one node's data and metadata. */
#ifndef CLI_COMMON_FETCH_H
#define CLI_COMMON_FETCH_H

#include "cli/common/remote.h"

struct fetched_node { /* zeroed before its first use; the caller frees `data` */
    struct buf data;
    bool has_data; /* false: the data is null */
    uint64_t version, czxid, mzxid, ctime_ms, mtime_ms, children;
};

/* Reads the node whose path `format` gives. Returns 0, or an error code with remote->message.
 * After an error, the node is empty. */
int fetch_node(const struct options *o, struct remote *remote, struct fetched_node *node,
               const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
