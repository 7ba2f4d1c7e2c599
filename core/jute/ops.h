/* ops.h -- the table of ZooKeeper's request types, which drives their decoding.
 *
 * Each row lists its fields in wire order, with these letters:
 *
 *     p  path: a string that is not null
 *     q  the same, but null is an invalid path instead of a malformed message
 *     s  string or null
 *     d  data: a buffer or null
 *     a  ACL
 *     i  number: version, flags, mode or type
 *     l  long number: zxid or ttl
 *     w  whether to set a watch
 *     v  list of strings; there may be several
 *
 * Bytes after the last field are ignored. Pure. */
#ifndef CORE_JUTE_OPS_H
#define CORE_JUTE_OPS_H

#include "core/jute/jute.h"

#define JUTE_OPS(X)                                                                        \
    X(CREATE, 1, "pdai")                                                                   \
    X(DELETE, 2, "pi")                                                                     \
    X(EXISTS, 3, "pw")                                                                     \
    X(GET_DATA, 4, "pw")                                                                   \
    X(SET_DATA, 5, "qdi")                                                                  \
    X(GET_ACL, 6, "p")                                                                     \
    X(SET_ACL, 7, "qai")                                                                   \
    X(GET_CHILDREN, 8, "pw")                                                               \
    X(SYNC, 9, "s")                                                                        \
    X(PING, 11, "")                                                                        \
    X(GET_CHILDREN2, 12, "pw")                                                             \
    X(CHECK, 13, "qi")                                                                     \
    X(MULTI, 14, "")                                                                       \
    X(CREATE2, 15, "pdai")                                                                 \
    X(RECONFIG, 16, "sssl")                                                                \
    X(CHECK_WATCHES, 17, "pi")                                                             \
    X(REMOVE_WATCHES, 18, "pi")                                                            \
    X(CREATE_CONTAINER, 19, "pdai")                                                        \
    X(DELETE_CONTAINER, 20, "")                                                            \
    X(CREATE_TTL, 21, "pdail")                                                             \
    X(MULTI_READ, 22, "")                                                                  \
    X(AUTH, 100, "isd")                                                                    \
    X(SET_WATCHES, 101, "lvvv")                                                            \
    X(SASL, 102, "d")                                                                      \
    X(GET_EPHEMERALS, 103, "s")                                                            \
    X(COUNT_CHILDREN, 104, "p")                                                            \
    X(SET_WATCHES2, 105, "lvvvvv")                                                         \
    X(ADD_WATCH, 106, "pi")                                                                \
    X(WHO_AM_I, 107, "")                                                                   \
    X(CLOSE_SESSION, -11, "")

enum jute_op {
#define X(name, type, fields) JUTE_##name = type,
    JUTE_OPS(X)
#undef X
};

enum jute_error {
    JUTE_OK = 0,
    JUTE_SYSTEM_ERROR = -1,
    JUTE_NOT_LOOKED_AT = -2, /* in a multi: skipped because an earlier operation failed */
    JUTE_BAD_BYTES = -5,
    JUTE_UNIMPLEMENTED = -6,
    JUTE_OPERATION_TIMEOUT = -7,
    JUTE_BAD_ARGUMENTS = -8,
    JUTE_NO_NODE = -101,
    JUTE_NO_AUTH = -102,
    JUTE_BAD_VERSION = -103,
    JUTE_EPHEMERAL_PARENT = -108,
    JUTE_NODE_EXISTS = -110,
    JUTE_NOT_EMPTY = -111,
    JUTE_INVALID_ACL = -114,
    JUTE_AUTH_FAILED = -115,
    JUTE_READ_ONLY = -119, /* ZooKeeper calls it NotReadOnly */
    JUTE_NO_WATCHER = -121,
    JUTE_RECONFIG_DISABLED = -123,
    JUTE_LOGIN_REQUIRED = -124, /* ZooKeeper calls it SessionClosedRequireAuth */
    JUTE_QUOTA_EXCEEDED = -125,
};

enum jute_flags { /* the flags of a create */
                  JUTE_PERSISTENT = 0,
                  JUTE_EPHEMERAL = 1,
                  JUTE_SEQUENTIAL = 2,
                  JUTE_EPHEMERAL_SEQUENTIAL = 3,
                  JUTE_CONTAINER = 4,
                  JUTE_TTL = 5,
                  JUTE_TTL_SEQUENTIAL = 6,
};

enum { JUTE_LISTS_MAX = 5 };

struct jute_ask {
    int32_t type;
    struct bytes path; /* the request's first string field */
    struct bytes data;
    struct jute_list acl, lists[JUTE_LISTS_MAX];
    int32_t number;
    int64_t long_number;
    bool watch;
};

bool jute_knows(int32_t type);
/* Decodes the body of a request of this type. Returns false if it is truncated, or a
 * required field is null. */
bool jute_ask_read(struct reader *r, int32_t type, struct jute_ask *ask);

/* In a multi, a header precedes each operation. The final header has no operation. */
struct jute_head {
    int32_t type;
    bool done;
    int32_t error;
};
struct jute_head jute_head_read(struct reader *r);
void jute_put_head(struct buf *out, int32_t type, bool done, int32_t error);

#endif
