/* json_tree.h -- the nodes that a file of `tidelock export json` names, in the order of
 * walk.h.
 *
 *     member                    meaning
 *     {"path": P, "nodes": []}  P: what was exported; another place may be given for it
 *     "path"                    of the node, absolute
 *     "data"                    a string, or null for none; left out: null
 *     "data_base64"             in its place when the data is no UTF-8
 *     "container", "ttl_ms"     as the options of create
 *
 * Written by people, too: any order and spacing will do, and parents may be left out. */
#ifndef CLI_IMPORT_EXPORT_JSON_TREE_H
#define CLI_IMPORT_EXPORT_JSON_TREE_H

#include <msgpack.h>

#include "core/base/bytes.h"
#include "core/base/os_input.h"

struct json_node {
    struct bytes path, data; /* data.ptr NULL: null */
    uint64_t ttl_ms;
    bool container;
};

struct json_tree {
    struct json_node *at;
    size_t count;
    struct bytes top;  /* where what was exported goes; len 0: the file does not say */
    struct buf packed; /* the file; paths and data borrow from it, or from */
    msgpack_zone *made;
    msgpack_unpacked value;
};

/* `to` NULL: the nodes go where they were. NULL, or what is wrong (static room). Borrows
 * nothing; json_tree_fini() is due in any case. */
const char *json_tree_read(struct json_tree *t, struct bytes text, const char *to);
const char *json_tree_read_stream(struct json_tree *t, struct os_input *stream,
                                  const char *to);
void json_tree_fini(struct json_tree *t);

#endif
