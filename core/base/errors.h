/* errors.h -- every error code of Tidelock, in one table: code, name, and a text that says
 * what to do.
 *
 * A function that can fail because of the world returns int: 0 or one of these (all are
 * negative).  The same numbers and names travel on the wire and stand in tidelock.h, so a
 * number is never given a second meaning and never reused. */
#ifndef CORE_BASE_ERRORS_H
#define CORE_BASE_ERRORS_H

/* clang-format off */
#define ERRORS(X)                                                                              \
    /* Legal refusals of a request: the tree, sessions and recipes. */                         \
    X(NO_NODE,           -1, "no_node",           "the node does not exist")                   \
    X(NODE_EXISTS,       -2, "node_exists",       "the node already exists")                   \
    X(BAD_VERSION,       -3, "bad_version",       "the node has a different version")          \
    X(NOT_EMPTY,         -4, "not_empty",         "the node has children")                     \
    X(EPHEMERAL_PARENT,  -5, "ephemeral_parent",  "an ephemeral node cannot have children")    \
    X(GUARD_FAILED,      -6, "guard_failed",      "the lock is no longer held: the guard's " \
                                                  "node was deleted or recreated, or its " \
                                                  "session has ended") \
    X(BAD_PATH,          -7, "bad_path",          "the path is not valid")                     \
    X(TOO_LARGE,         -8, "too_large",         "the request or its result exceeds a size limit") \
    X(SESSION_EXPIRED,   -9, "session_expired",   "the session has expired or was closed: open a new one") \
    X(BAD_SECRET,       -10, "bad_secret",        "the session's secret does not match")       \
    X(SEQ_ACKNOWLEDGED, -11, "seq_acknowledged",  "the result of this request was already acknowledged and discarded") \
    X(NO_RECIPE,        -12, "no_recipe",         "the recipe does not exist")                 \
    X(NO_FUNCTION,      -13, "no_function",       "the recipe has no function with this name") \
    X(SCRIPT_FAILED,    -14, "script_failed",     "the recipe raised an error; nothing was written") \
    X(OVER_BUDGET,      -15, "over_budget",       "the recipe exceeded its budget; nothing was written") \
    X(TIMEOUT,          -16, "timeout",           "the call timed out")                        \
    X(CANCELLED,        -17, "cancelled",         "the call was cancelled")                    \
    X(NO_CALL,          -18, "no_call",           "no such call is waiting")                   \
    X(REFUSED,          -19, "refused",           "the recipe rejected the call")              \
    X(RESERVED,         -20, "reserved",          "this path is reserved for the server")      \
    X(LAGGED,           -21, "lagged",            "the requested events are no longer " \
                                                  "available: read the current state again") \
    X(READ_ONLY,        -22, "read_only",         "a query cannot write or wait: use a call instead") \
    X(NO_MEMBER,        -23, "no_member",         "the cluster has no such member")            \
    X(MEMBER_EXISTS,    -24, "member_exists",     "another member already has this ID or address") \
    X(MEMBERS_FULL,     -25, "members_full",      "the cluster already has the maximum of 16 members") \
    X(LAST_VOTER,       -26, "last_voter",        "this change would remove the cluster's last voter") \
    X(UNSAFE_CHANGE,    -27, "unsafe_change",     "this change would leave the cluster without a reachable quorum: check `tidelock status` and start the missing servers first") \
    X(RESTING,          -28, "resting",           "the function is throttled because it exceeded its budget too often: retry later") \
    X(OVER_QUOTA,       -29, "over_quota",        "the write would exceed the quota of a subtree or of the whole tree") \
    X(DEADLOCK,         -37, "deadlock",          "the call waits in a cycle of locks that nothing else can end: release the enclosing locks, and retry") \
    /* The service cannot take the request now; it is in no batch, so ask again. */            \
    X(NO_QUORUM,        -30, "no_quorum",         "no majority of servers can be reached")     \
    X(BUSY,             -31, "busy",              "the server cannot accept the request now")  \
    X(PENDING,          -32, "pending",           "no response has arrived yet, so the outcome is unknown") \
    X(STOPPING,         -33, "stopping",          "the server is stopping: connect to another server") \
    X(NOT_LEADER,       -34, "not_leader",        "this server is not the leader: send the request to the leader") \
    X(STALE,            -35, "stale",             "this server's data may be older than the read allows: try another server") \
    X(NOT_ALL_READY,    -39, "not_all_ready",     "a server does not support the next format level yet: see `tidelock upgrade status`") \
    X(QUARANTINED,      -36, "quarantined",       "this request crashed a server earlier, " \
                                                  "so it is not executed again") \
    /* Broken requests. */                                                                     \
    X(UNKNOWN_METHOD,   -40, "unknown_method",    "the method does not exist")                 \
    X(BAD_PARAMS,       -41, "bad_params",        "a parameter is missing or has the wrong type") \
    X(BAD_OPTION,       -42, "bad_option",        "an option is unknown or has the wrong type") \
    X(NO_HELLO,         -43, "no_hello",          "the first request on a connection must be hello") \
    X(WRONG_CLUSTER,    -44, "wrong_cluster",     "this server belongs to another cluster")    \
    X(BAD_PROTOCOL,     -45, "bad_protocol",      "client and server have no protocol version in common") \
    X(NOT_ATTACHED,     -46, "not_attached",      "the session is not attached to this connection; another connection may have attached it") \
    X(BAD_MESSAGE,      -47, "bad_message",       "the bytes received are not a valid protocol message") \
    /* The world of one process. */                                                            \
    X(IO,               -60, "io",                "a system call failed")                      \
    X(DAMAGED,          -61, "damaged",           "stored data does not match its checksum")   \
    X(DISK_FULL,        -62, "disk_full",         "no space is left on the disk")              \
    X(IN_USE,           -63, "in_use",            "the resource is in use by another " \
                                                  "process")           \
    X(CONFIG,           -64, "config",            "the configuration is invalid")              \
    X(UNREACHABLE,      -65, "unreachable",       "no server could be reached")                \
    X(CLOSED,           -66, "closed",            "the client or connection was closed")       \
    X(NOT_PERMITTED,    -67, "not_permitted",     "permission denied")                         \
    X(OTHER_VERSION,    -68, "other_version",     "the data was written by an incompatible version of Tidelock") \
    X(OTHER_LEVEL,      -70, "other_level",       "this binary does not support the cluster's format level: install the version that the other servers run") \
    X(OTHER_DATA,       -69, "other_data",        "the server restarted with a different data directory") \
    X(FORKED,           -71, "forked",            "the client was opened before fork(): open a new client in this process") \
    X(TLS_REQUIRED,     -72, "tls_required",      "this server accepts only TLS connections: give the client the cluster's CA certificate") \
    X(BAD_KEY,          -73, "bad_key",           "the key does not exist or was deleted: get a new key from an administrator")
/* clang-format on */

enum error {
    ERR_OK = 0,
#define X(name, code, word, text) ERR_##name = code,
    ERRORS(X)
#undef X
};

/* The message of ERR_DISK_FULL when every server would return it. */
#define ERROR_CLUSTER_FULL                                                                 \
    "a majority of the servers have no disk space left: delete nodes or add disk space"

/* The wire name ("no_node") and the text of a code; "unknown" for a code not in the table.
 * Both are static strings. */
const char *error_name(int code);
const char *error_text(int code);

/* The code of a wire name, or 0 when there is none. */
int error_code(const char *name);

#endif
