/* path.h -- what a path is.
 *
 * "/" is the root; any other path is "/" and parts joined by "/", without an empty part,
 * "." or "..", without a trailing "/", at most PATH_BYTES_MAX bytes, valid UTF-8 without the
 * characters that ZooKeeper forbids (U+0000-001F, 007F-009F, D800-F8FF, FFF0-FFFF), so that a
 * ZooKeeper-compatible port can be added. Pure. */
#ifndef CORE_TREE_PATH_H
#define CORE_TREE_PATH_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

/* A long path has more than PATH_BYTES_MAX and at most LONG_PATH_BYTES_MAX bytes. From format
 * level 3 on, ZooKeeper clients and the importer can create such nodes, so any path that comes
 * from the tree or the log can be long. It is no deeper than an ordinary path can be, and it is
 * never reserved. */
enum { PATH_DEPTH_MAX = PATH_BYTES_MAX / 2 };

/* 0, ERR_BAD_PATH, or ERR_TOO_LARGE. */
int path_check(struct bytes path);
/* The same, but long paths are valid too. */
int path_check_long(struct bytes path);
/* What is wrong with a path that path_check() refuses, for a person; "" of a valid one. */
const char *path_mistake(struct bytes path);

/* "/a/b" -> "/a" and "b"; "/a" -> "/" and "a". Not for the root. Borrowed from `path`. */
struct bytes path_parent(struct bytes path);
struct bytes path_name(struct bytes path);

static inline bool path_is_root(struct bytes path)
{
    return path.len == 1 && path.ptr[0] == '/';
}

/* True when `path` is `top` or lies below it. */
static inline bool path_is_within(struct bytes path, struct bytes top)
{
    if (path_is_root(top)) return true;
    if (!bytes_begin_with(path, top)) return false;
    return path.len == top.len || path.ptr[top.len] == '/';
}

/* The paths below /tidelock are the server's own: recipes and later configuration. Clients may
 * create others there, which mean nothing: a later version may use any such name for its own
 * nodes. */
static inline bool path_is_reserved(struct bytes path)
{
    return path_is_within(path, BYTES_LIT("/tidelock"));
}

/* parent + "/" + name into `out` (cleared first), without doubling the root's slash. */
void path_join(struct buf *out, struct bytes parent, struct bytes name);

/* True if the name ends in ten digits, as that of a sequential node does. */
bool path_sequence_number(struct bytes path, uint64_t *number);

#endif
