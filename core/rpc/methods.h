/* methods.h -- every method of the protocol: its parameters, options and result, in one
 * table. The server checks requests against it, the client library builds requests from it,
 * and docs/reference/protocol.md is printed from it (`tidelockd --print-protocol`).
 *
 * A request's params are the method's arguments in order, then, if any option is given, one
 * map of options. Every method takes no other argument and no other option than these.
 *
 *     M(id, "name", needs, arguments, options, "result", "what it does")
 *
 * `needs` is a word of METHOD_NEEDS: what a client must have where names are asked for. A row
 * without it does not compile.
 *
 * Arguments and options are lists of V(name, type). All arguments are required, all options
 * optional. Types: p path (str), d data (str, bin or nil), u unsigned, i signed (version; -1 =
 * any), s str (for both bin will do), b bool, v any value, x bin or str of a secret, o list of
 * ops, g list of [path, token], w list of watches, n list of unsigned numbers.
 *
 * Who expands the table says what V, WRITES and READS are: see spec.c, and struct rpc_values,
 * which has a member for each value of each method. */
#ifndef CORE_RPC_METHODS_H
#define CORE_RPC_METHODS_H

/* The members of a `stat` in a result, in this order: F(member of struct stat_view and of
 * tl_stat, name on the wire). */
#define STAT_FIELDS(F)                                                                     \
    F(czxid, "czxid") F(mzxid, "mzxid") F(pzxid, "pzxid")                                  \
    F(ctime, "ctime") F(mtime, "mtime")                                                    \
    F(version, "version") F(cversion, "cversion") F(aversion, "aversion")                  \
    F(ephemeral_owner, "ephemeralOwner")                                                   \
    F(data_length, "dataLength") F(num_children, "numChildren")                            \
    F(ttl, "ttl") F(container, "container")
enum { STAT_FIELDS_COUNT = 13 };

/* The options of every write: WRITES in the table. */
#define WRITE_OPTIONS                                                                      \
    V(session, u) V(seq, u) V(ack, u) V(guard, g) V(fence, g) V(alive, u) V(abandon, b)

/* READS: those of every read, which say how new what it tells must be, as get explains. */
#define READ_OPTIONS V(consistency, s) V(at_least, u) V(max_lag_ms, u)

/* What the server can do beyond the first release, as the answer to hello names it: F(name,
 * meaning). A client that depends on one of these looks for its name. */
#define FEATURES(F)                                                                        \
    F("client_name", "The method `client.name` sets the client's name.")                   \
    F("bin_text", "Clients may encode names, paths and other text as MessagePack bin.")    \
    F("hello_options", "The method `hello` ignores unknown options.")                      \
    F("session_ack",                                                                       \
      "The method `session.ack` lets a client confirm which write results it has "         \
      "received, so that the servers can discard them.")                               \
    F("abandon",                                                                           \
      "The option `abandon` cancels a write that the server rejected, so that the "        \
      "session's later writes can proceed.")                                         \
    F("grant_watch",                                                                       \
      "The method `grant.watch` reports when a session's ephemeral nodes are deleted.")    \
    F("mirror_lease", "The method `mirror.lease` grants leases for linearizable mirrors.") \
    F("auxiliary", "The method `session.attach` has the option `auxiliary`.")              \
    F("session_ended", "The server sends the notification `session_ended` when a session ends.")

/* What a method takes where `access = closed`: F(word, meaning). */
#define METHOD_NEEDS(F)                                                                    \
    F(NOTHING, "no authentication")                                                        \
    F(NAME, "an authenticated user, but no particular permission")                         \
    F(NODES, "permissions on the nodes that the request accesses")                         \
    F(MONITOR, "the permission `monitor` or `admin` on `/`")                               \
    F(OWNER,                                                                               \
      "the permission `monitor` or `admin` on `/`, or an `allow own` rule, which makes "   \
      "the user an owner of recipes")                                                                     \
    F(BACKUP, "the permission `backup` or `admin` on `/`")                                 \
    F(ADMIN, "the permission `admin` on `/`")                                                   \
    F(SERVER,                                                                              \
      "the certificate of one of this cluster's servers, or the permission `admin` on "    \
      "`/`")
enum method_needs {
    NEEDS_NONE_SAID = 0,
#define F(word, meaning) NEEDS_##word,
    METHOD_NEEDS(F)
#undef F
};

/* clang-format off */
#define METHODS(M) \
    M(HELLO, "hello", NOTHING, V(proto, u), V(cluster, s) V(members, b) V(key, s) V(packed_stat, b), \
      "{proto, version, cluster, node, leader, members: [{id, client, zone}], features: [name], level, zone, lead_priority, zone_count, ready, ...}", \
      "Performs the handshake with a server. `hello` must be the first request on a " \
      "connection. Unlike other methods, it ignores unknown options.\n\n" \
      "- The argument `proto` selects protocol version 2 or 1. If you omit the argument, the " \
      "server uses version 2. See [Compatibility](#compatibility).\n" \
      "- If the option `cluster` is given, it must match the cluster's name.\n" \
      "- If the option `members` is true, the server notifies the client when the cluster " \
      "membership changes.\n" \
      "- If the option `packed_stat` is true, the field `stat` of each result is an array " \
      "of the values, in the documented order, which is cheaper to decode than the map.\n" \
      "- The option `key` authenticates a user. The server accepts a key only over TLS or a " \
      "Unix socket. If the key is wrong, the server responds with `bad_key` after one second " \
      "and closes the connection.\n\n" \
      "The result includes these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `node` | This server's member ID. |\n" \
      "| `leader` | The leader's member ID, or 0 if this server knows of no leader. |\n" \
      "| `version` | The Tidelock version that this server runs. |\n" \
      "| `zone` | The availability zone or data center in which this server runs. |\n" \
      "| `lead_priority` | This server's priority for becoming the leader. The cluster " \
      "prefers a server with a higher value. |\n" \
      "| `level` | The cluster's format level. |\n" \
      "| `founding` | The cluster ID. Absent while a server has no data. |\n" \
      "| `recoveries` | A number that every restore or disaster recovery raises. " \
      "If two servers of the same cluster report " \
      "different values, the server with the lower value has outdated data. |\n" \
      "| `members` | The members of the cluster. `client` is the address to which clients " \
      "connect. A member's `zone` is omitted if the server does not know it. |\n" \
      "| `zone_count` | The number of different zones in the cluster. The value is 0 if the " \
      "zone of any member is unknown. |\n" \
      "| `ready` | True if the server has a leader, has caught up with the leader, has free " \
      "disk space and is not shutting down. |") \
    M(PING, "ping", NOTHING, , , \
      "nil", \
      "Returns immediately, without contacting other servers.") \
    M(SESSION_OPEN, "session.open", NAME, , V(timeout_ms, u) V(lease_ms, u), \
      "{id, secret, timeout_ms, zxid}", \
      "Opens a session and attaches it to this connection. The session expires unless the " \
      "client renews it within `timeout_ms` milliseconds (default: 10000).\n\n" \
      "Keep the `id` and the `secret` from the result. You need both to call " \
      "`session.attach` after a reconnect. With `lease_ms`, the session can later become a " \
      "[lease](#leases) with that time to live.") \
    M(SESSION_ATTACH, "session.attach", NAME, V(id, u) V(secret, x), V(auxiliary, b), \
      "{timeout_ms, last, zxid}", \
      "Attaches an existing session to this connection and renews the session. In the result, " \
      "`last` is the highest sequence number (`seq`) that the leader has processed for the " \
      "session.\n\n" \
      "With `auxiliary`, the session stays on its main connection. This connection can " \
      "call `session.renew` and `grant.watch`, and receives `session_ended` and " \
      "`ephemeral_deleted`, so that these messages do not wait behind large ones. Its " \
      "writes in the session fail with `not_attached`. A session has at most one auxiliary " \
      "connection on each server; an earlier one receives `moved`.") \
    M(SESSION_RENEW, "session.renew", NAME, V(id, u), , \
      "{timeout_ms, zxid}", \
      "Renews a session that is attached to this connection. The session then remains valid " \
      "for `timeout_ms` milliseconds, counted from the moment when the client sent the " \
      "request.") \
    M(SESSION_CLOSE, "session.close", NAME, V(id, u), , \
      "{zxid}", \
      "Closes a session that is attached to this connection, and deletes its ephemeral nodes. " \
      "The transaction that closes the session deletes up to 1000 nodes, and later " \
      "transactions delete the rest. The server responds after it has deleted all of the " \
      "nodes.") \
    M(SESSION_ACK, "session.ack", NAME, V(id, u) V(through, u) V(except, n), , \
      "{zxid}", \
      "The servers keep the result of each write in case the client retries it. This "     \
      "method confirms that the client has received the results, so that the servers can " \
      "discard them. The session must be attached to this connection. The client "         \
      "identifies the writes by their sequence numbers (`seq`):\n\n" \
      "- `through` is the highest sequence number to acknowledge. All lower numbers are " \
      "acknowledged too.\n" \
      "- `except` lists the numbers to leave unacknowledged. The list must be in ascending " \
      "order and can contain up to 8192 numbers.\n\n" \
      "Clients normally acknowledge results with the option `ack` of a later write. Use " \
      "`session.ack` in two cases:\n\n" \
      "- A result is large, so the servers should discard it promptly.\n" \
      "- An earlier recipe call is still waiting, for example for a lock. List that call " \
      "in `except` to acknowledge the later writes. The option `ack` cannot skip a call.") \
    M(GRANT_WATCH, "grant.watch", NAME, V(session, u) V(path, p) V(token, u), , \
      "{held}", \
      "Checks whether a session still holds a grant, such as a lock. The session must be " \
      "attached to this connection. The argument `path` is the node that represents the "  \
      "grant, and `token` is the fencing token that the client received with the grant. "  \
      "The result's field `held` is true if all of these conditions are met:\n\n" \
      "- The node exists.\n" \
      "- The session owns the node.\n" \
      "- The ID of the transaction that created the node (its `czxid`) equals `token`.\n\n" \
      "The user needs no permission on the node.\n\n" \
      "After this request, the server sends the notification `ephemeral_deleted` whenever any " \
      "of the session's ephemeral nodes is deleted. See [Lost sessions and " \
      "grants](#lost-sessions-and-grants).") \
    M(CREATE, "create", NODES, V(path, p) V(data, d), WRITES V(ephemeral, b) V(sequential, b) V(parents, b) V(container, b) V(ttl_ms, u) V(linger_ms, u), \
      "{path, zxid, stat}", \
      "Creates a node and returns its path. If the option `parents` is true, the server also " \
      "creates any missing ancestors. If the option `sequential` is true, the server appends " \
      "an increasing number to the node's name. The returned path includes that number.\n\n" \
      "These options limit the node's lifetime:\n\n" \
      "- If `ephemeral` is true, the node is deleted when its session ends.\n" \
      "- `linger_ms` keeps an ephemeral node's path occupied for up to 60000 "             \
      "milliseconds after its session expires (a lock delay). During that time, the path " \
      "holds an empty node that belongs to no session.\n" \
      "- If `container` is true, deleting the node's last child also deletes the node, in " \
      "the same transaction.\n" \
      "- `ttl_ms` sets the node's time to live (TTL) in milliseconds. The node is deleted if " \
      "it has no children and has not been changed or touched for that time.") \
    M(SET, "set", NODES, V(path, p) V(data, d), WRITES V(version, i), \
      "{zxid, stat}", \
      "Replaces a node's data. If the option `version` is given, the request fails with " \
      "`bad_version` unless the node has that version. The value -1 matches any version.") \
    M(PUT, "put", NODES, V(path, p) V(data, d), WRITES V(ttl_ms, u), \
      "{created, zxid, stat}", \
      "Atomically does a `set` if the node exists, and otherwise a `create` with `parents`. It " \
      "needs the permission for the one that happens. An existing node keeps its lifetime, so " \
      "with `ttl_ms` the request fails with `node_exists` unless the node has that TTL. Paths " \
      "below `/tidelock` fail with `reserved`.") \
    M(DELETE, "delete", NODES, V(path, p), WRITES V(version, i), \
      "{zxid}", \
      "Deletes a node that has no children. If the option `version` is given, the request " \
      "fails with `bad_version` unless the node has that version. The value -1 matches any " \
      "version.") \
    M(TOUCH, "touch", NODES, V(path, p), WRITES, \
      "{zxid, stat}", \
      "Restarts a node's time to live (TTL). The request changes only the node's `mtime` and " \
      "does not fire any watch.") \
    M(DELETE_TREE, "delete_tree", NODES, V(path, p), WRITES V(partly, b), \
      "{zxid, deleted, more}", \
      "Deletes a subtree of up to 10000 nodes and 32 MiB. If it is larger, the request fails " \
      "with `too_large`. The result's field `deleted` is the number of deleted nodes.\n\n" \
      "To delete a larger subtree, set the option `partly`. Each request then deletes one " \
      "batch of nodes, starting with the leaves. Repeat the request until the result's field " \
      "`more` is false.") \
    M(COPY, "copy", NODES, V(path, p) V(to, p), WRITES, \
      "{zxid, copied}", \
      "Copies a subtree of up to 10000 nodes from `path` to the path `to`, which must not " \
      "exist yet. Ephemeral nodes are not copied. The copied nodes keep their sequence " \
      "counters and ZooKeeper ACLs. The result's field `copied` is the number of copied " \
      "nodes.") \
    M(QUOTA_SET, "quota.set", NODES, V(path, p), WRITES V(nodes, u) V(bytes, u), \
      "{zxid}", \
      "Sets the quota of a subtree. The option `nodes` limits the number of nodes, and the " \
      "option `bytes` limits the total size of their data. The value 0 means unlimited, " \
      "and an omitted limit stays as it is. To remove the quota, omit both options.") \
    M(QUOTA_LIST, "quota.list", NODES, , READS, \
      "{quotas: [{path, nodes, bytes, nodes_used, bytes_used}], nodes, bytes, zxid}", \
      "Returns all quotas and their current usage.\n\n"                                    \
      "- In each entry of `quotas`, `nodes` and `bytes` are the limits, and `nodes_used` " \
      "and `bytes_used` are the usage.\n"                                                  \
      "- Outside `quotas`, `nodes` and `bytes` are the current size of the whole tree.") \
    M(MULTI, "multi", NODES, V(ops, o), WRITES, \
      "{zxid, results: [{kind, path, stat, data, deleted, copied}]}", \
      "Applies a list of operations atomically: if one operation or check fails, none takes " \
      "effect. Each operation is an array in one of the forms below. Trailing elements such " \
      "as `version` or `options` may be omitted.\n\n" \
      "| Operation | Effect |\n" \
      "|---|---|\n" \
      "| `[\"create\", path, data, options]` | Creates a node. `options` is a map with " \
      "options of the method `create`. |\n" \
      "| `[\"set\", path, data, version]` | Replaces a node's data. |\n" \
      "| `[\"put\", path, data, {ttl_ms}]` | Creates or replaces a node. The result's `kind` is " \
      "`create` or `set`. |\n" \
      "| `[\"delete\", path, version]` | Deletes a node. |\n" \
      "| `[\"check\", path, version]` | Checks that the node exists and has the given " \
      "version. |\n" \
      "| `[\"absent\", path]` | Checks that the node does not exist. |\n" \
      "| `[\"guard\", path, token]` | Like the option `guard`. |\n" \
      "| `[\"alive\", session]` | Checks that the session is still open. |\n" \
      "| `[\"get\", path]` | Returns a node's data and stat, as earlier operations left them. |\n" \
      "| `[\"stat\", path]` | Returns only that stat, or nil if the node does not exist. |\n" \
      "| `[\"touch\", path]` | Restarts a node's time to live. |\n" \
      "| `[\"delete_tree\", path]` | Deletes a subtree. |\n" \
      "| `[\"copy\", path, to]` | Copies a subtree. |\n" \
      "| `[\"sequence\", path, next]` | Raises the number of the node's next sequential child " \
      "to `next`. Needs `create` on the node. |\n" \
      "| `[\"acl\", path]` | Like `get`, but the data is the node's ZooKeeper ACL in Jute " \
      "encoding, or nil if it is open to all. Needs `admin` on the node. |\n" \
      "| `[\"restore\", path, {version, aversion, ctime, mtime, sequence, acl}]` | Overwrites " \
      "the node's metadata, fires no watch, and returns the stat. An omitted number is 0, " \
      "and an omitted `acl` opens the node to all. Needs `admin` on the node. |") \
    M(GET, "get", NODES, V(path, p), READS, \
      "{data, stat, zxid}", \
      "Returns a node's data and stat. The option `consistency` selects how recent the data " \
      "must be:\n\n" \
      "| Consistency level | Guarantee |\n" \
      "|---|---|\n" \
      "| `strong` | The read is linearizable. This is the default. |\n" \
      "| `session` | The client passes a zxid in the option `at_least`, and the data is at " \
      "least as recent as that transaction. To be sure of reading your own writes on any " \
      "server, pass the highest zxid that you have received. |\n" \
      "| `bounded` | The data is at most `max_lag_ms` milliseconds old. If the server cannot " \
      "guarantee that, the read fails with `stale`. |\n" \
      "| `any` | The server returns its local data immediately, even without a quorum. The " \
      "data may be outdated: the result's field `age_ms` shows how long the server has been " \
      "out of contact with a leader. |") \
    M(STAT, "stat", NODES, V(path, p), READS, \
      "{stat, zxid}", \
      "Returns a node's stat.") \
    M(CHILDREN, "children", NODES, V(path, p), READS V(after, s) V(limit, u) V(snapshot, u), \
      "{children: [name], more, snapshot, stat, zxid}", \
      "Returns the names of a node's children, one page at a time, sorted by byte value. The " \
      "option `limit` sets the page size (default: 1000). The result's field `more` is true " \
      "if another page follows. To get that page, set the option `after` to the last name of " \
      "the previous page.\n\n" \
      "If a request without `limit` returns `more`, the result also has `snapshot`. Pass that " \
      "number as the option `snapshot`, and the following pages show the state of the first " \
      "page. A snapshot belongs to the connection. It ends with its last page, after 60 seconds " \
      "without use, or at a memory limit. The request then fails with `bad_option`: start again " \
      "from the first page. With `limit`, pass `snapshot = 0` in the first request.") \
    M(TREE, "tree", NODES, V(path, p), READS V(after, p) V(limit, u) V(depth, u) V(data, b) V(snapshot, u), \
      "{nodes: [{path, stat, data}], more, snapshot, zxid}", \
      "Returns the nodes of a subtree, one page at a time. Parents come before their " \
      "children, and children are sorted by the byte values of their names.\n\n" \
      "- The result's field `more` is true if another page follows. To get that page, set " \
      "the option `after` to the last path of the previous page.\n" \
      "- The option and the field `snapshot` work as in `children`.\n" \
      "- The option `depth` limits how many levels of the subtree are returned. With the " \
      "value 1, the server goes no deeper than the children of `path`.\n" \
      "- If the option `data` is true, the result includes each node's data.\n" \
      "- The option `limit` sets the page size, which can be at most 1000 nodes.\n\n" \
      "The result can contain these additional fields:\n\n" \
      "- `sequence` is the counter that numbers a node's sequential children. The "        \
      "counter can normally be computed from the node's stat, so a node has this field "   \
      "only when the counter has reached 2^31.\n" \
      "- With `data`, a node that has a ZooKeeper ACL has the field `acl`: the ACL as in " \
      "`multi`, or true if it contains password hashes that the user may not see.\n"       \
      "- `acls` is true if the nodes report their ACLs in this way.\n"                      \
      "- `partial` is true if the page omits nodes that the user has no permission to read.\n" \
      "- `partial_data` is true if any of those omitted nodes is application data, "       \
      "rather than an internal node under `/tidelock`.") \
    M(WATCH, "watch", NODES, V(path, p) V(watch, u), V(data, b) V(children, b) V(once, b) V(since, u) V(value, b) V(consistency, s) V(recursive, b) V(snapshot, b), \
      "{zxid, stat}", \
      "Registers a watch on a path. The argument `watch` is a number that the client chooses " \
      "to identify the watch. See [Watches](#watches).") \
    M(WATCH_MANY, "watch.many", NODES, V(watches, w), V(since, u), \
      "{zxid, refused: [[watch, code]]}", \
      "Registers several watches in one request. Each watch is an array `[watch, path, " \
      "options]`, where `watch` is the number that identifies the watch. The map `options` " \
      "is optional and can contain `data`, `children`, `recursive`, `once` and `value`. The " \
      "result's field `refused` lists the watches that the server rejected, each with its " \
      "[error code](#errors). All other watches are registered.") \
    M(UNWATCH, "unwatch", NAME, V(watch, u), , \
      "nil", \
      "Removes a watch. The server sends no events for the watch after the response. The " \
      "request succeeds even if the watch does not exist.") \
    M(HISTORY, "history", NODES, V(path, p), \
      V(recursive, b) V(limit, u) V(before, u) V(before_index, u) READS, \
      "{changes: [{kind, path, zxid, time_ms, ...}], partial, omitted, more, before, before_index, zxid}", \
      "Lists the recorded changes of a node, or with `recursive` of its subtree, the newest " \
      "first. The node need not exist. A page has at most `limit` entries (default: 100, at " \
      "most 256). While `more` is true, pass the result's `before` and `before_index` as " \
      "options. `partial` is true if permissions hide values or entries, and `omitted` if entries.\n\n" \
      "| `kind` | Meaning | Further fields |\n" \
      "|---|---|---|\n" \
      "| `create`, `set`, `delete` | A change. | `user`, `client` and `recipe` (empty if " \
      "unknown), `session`, `old`, `new`, `version`, `ttl`, `container`, `sequence` (the counter of a " \
      "deleted node), and `private` if a ZooKeeper ACL protects it. Without the permission " \
      "`write`, `hidden` replaces `old` and `new`. |\n" \
      "| `thinned` | Earlier creations and deletions below a busy directory were discarded. | |\n" \
      "| `forgotten` | This change and the node's earlier ones were discarded. | |\n" \
      "| `erased` | A user erased the earlier changes. | `user`, `client`, `recipe`, `session` |\n" \
      "| `gap` | This server knows nothing about a range of transactions that ends here. | " \
      "`from_zxid`, and `from_time_ms` (0 if unknown) |") \
    M(HISTORY_GET, "history.get", NODES, V(path, p), V(zxid, u) V(time_ms, u) READS, \
      "{data, zxid}", \
      "Returns the data that a node had after the transaction `zxid`, or at `time_ms` " \
      "(milliseconds since 1970). Fails with `no_node` if the history has no such node at that " \
      "moment, with `lagged` if the value is no longer known, and with `bad_option` for a " \
      "moment outside the cluster's life. A past value needs the permission `write`.") \
    M(HISTORY_ERASE, "history.erase", ADMIN, V(path, p), V(recursive, b) WRITES, \
      "{zxid}", \
      "Erases the recorded changes of a node, or with `recursive` of its subtree, on every " \
      "server. It includes children whose names begin with a dot.") \
    M(MIRROR_ENABLE, "mirror.enable", ADMIN, V(path, p), WRITES V(lease_ms, u), \
      "{zxid}", \
      "Enables linearizable mirrors for a subtree. Such a mirror is an in-memory copy from " \
      "which a client can read without ever seeing outdated data. The subtree does not have " \
      "to exist yet. The option `lease_ms` sets the lease duration, from 100 to 10000 " \
      "milliseconds (default: 1000). If mirrors are already enabled for the subtree, the " \
      "request changes the lease duration.\n\n" \
      "Mirrors can be enabled for at most 64 subtrees. They cannot be enabled for `/`, or for " \
      "paths in `/tidelock` or `/zookeeper`.") \
    M(MIRROR_DISABLE, "mirror.disable", ADMIN, V(path, p), WRITES, \
      "{zxid}", \
      "Disables linearizable mirrors for a subtree. If they are not enabled for this path, " \
      "the request fails with `no_node`.") \
    M(MIRROR_LIST, "mirror.list", NODES, , READS, \
      "{subtrees: [{path, lease_ms}], zxid}", \
      "Lists the subtrees for which linearizable mirrors are enabled. The list includes only " \
      "subtrees that the user has permission to read.") \
    M(MIRROR_LEASE, "mirror.lease", NODES, V(watch, u), , \
      "{lease_ms, retry_ms, sees_all, zxid}", \
      "Requests a lease on the subtree that a recursive watch covers. See [Mirror " \
      "leases](#mirror-leases).") \
    M(MIRROR_RELEASE, "mirror.release", NAME, V(watch, u) V(number, u), , \
      "nil", \
      "Releases a mirror lease. Send this request in reply to a `recall` notification, with " \
      "the values `watch` and `number` from that notification. The server handles this " \
      "request immediately, without waiting for earlier requests. The request succeeds "   \
      "even if the values match no such notification.") \
    M(CALL, "call", NODES, V(function, s) V(args, v), WRITES V(timeout_ms, u) V(holding, g) V(grant, b), \
      "{value, zxid}", \
      "Runs a recipe function, such as `lock.acquire`, as one transaction. The function may " \
      "wait, for example until a lock is free. The option `timeout_ms` limits the waiting " \
      "time. If the option is omitted or 0, there is no limit. The result's field `value` is " \
      "the function's return value.\n\n" \
      "With `grant`, a result other than nil or a grant fails with `bad_params`, and writes " \
      "nothing. " \
      "The option `holding` names the grants that the caller keeps while it waits. Only such a " \
      "call can fail with `deadlock`. A grant that has already ended is ignored, and one that " \
      "is lost during the wait fails the call with `guard_failed`, except around a change of " \
      "leader: use `fence` for a condition. Entries of `guard` that " \
      "follow the entry `[\"/\", 0]` count as `holding` too.") \
    M(QUERY, "query", NODES, V(function, s) V(args, v), READS V(explain, b) V(snapshot, u), \
      "{value, snapshot, zxid}", \
      "Runs a recipe function on this server in read-only mode. A query supports the same " \
      "consistency levels as `get`. It needs no session and is not written to the replicated " \
      "log. If the function tries to write or wait, the query fails with `read_only`.\n\n" \
      "If the arguments have a `path` and the value is a map with `more = true`, the result has " \
      "a `snapshot` of that subtree for the following pages, as in `children`. If `more` is a " \
      "cursor, as from `tx:page`, pass `snapshot = 0` in the first request.\n\n" \
      "If the option `explain` is true, the server performs a dry run: it reports what a call " \
      "of the function would do, but changes nothing. The result is then `{explained, zxid}`, " \
      "where `explained` is a map with these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `value` | The function's return value, if the call would not fail. |\n" \
      "| `error`, `message` | The name and the text of the error, if the call would fail. |\n" \
      "| `waits` | True if the call would wait. |\n" \
      "| `waits_for` | If the call would wait: the paths whose changes would wake it. |\n" \
      "| `within_ms` | If the call would wait: the time after which it would wake up even if " \
      "nothing changed. The value 0 means that there is no such timer. |\n" \
      "| `steps` | A trace of the function's calls to the recipe API. Each entry is `[source " \
      "location, API function, path, fuel used so far]`. |\n" \
      "| `lines` | The cost of each source line, as `[source location, execution count, fuel, " \
      "nanoseconds]`. |\n" \
      "| `writes` | The writes that the call would make, each as `[kind, path, data size in " \
      "bytes]`. |\n" \
      "| `wakes` | The waiting calls that this call would wake, listed by function name. |\n" \
      "| `fuel` | The total work of the call, measured roughly in Lua instructions. |") \
    M(CALL_CANCEL, "call.cancel", NAME, V(session, u) V(seq, u), , \
      "{zxid}", \
      "Cancels a waiting recipe call. The session that made the call must be attached to this " \
      "connection. The cancelled call fails with the error `cancelled`. If the call finished " \
      "before the cancellation arrived, it returns its normal result.") \
    M(STATUS, "status", NAME, , , \
      "{node, cluster, role, leader, round, chosen, applied, zxid, digest, lease_ms, zone, lead_priority, disk_us, boot, version, members, shipped, level, level_newest, ...}", \
      "Returns this server's status. The result includes these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `node` | This server's member ID. |\n" \
      "| `leader` | The leader's member ID, or 0 if this server knows of no leader. |\n" \
      "| `version` | The Tidelock version that this server runs. |\n" \
      "| `role` | `leader`, `follower`, `candidate` (trying to become the leader) or " \
      "`learner` (not voting). |\n" \
      "| `round` | The number of the leader election round, comparable to a term in Raft. |\n" \
      "| `chosen` | The log position up to which this server knows that all entries are " \
      "committed. |\n" \
      "| `applied` | The log position up to which this server has applied the entries to its " \
      "data. |\n" \
      "| `digest` | A checksum for comparing servers. Servers with the same `applied` " \
      "position should report the same checksum. |\n" \
      "| `lease_ms` | The server's setting `lease-ms`: how long a leader may serve " \
      "linearizable reads without contacting a quorum. The value 0 means that the leader " \
      "always contacts a quorum. |\n" \
      "| `disk_us` | How long this server's recent log writes took on average, in " \
      "microseconds. |\n" \
      "| `boot` | A counter that increases each time this server starts. |\n" \
      "| `level` | The cluster's format level. |\n" \
      "| `level_newest` | The newest format level that this server supports. |\n" \
      "| `shipped` | The list of built-in recipes. |\n" \
      "| `members` | The members of the cluster, each as `{id, kind, peer, client, chosen}`. " \
      "|\n" \
      "| `has_users` | True if any users or permission rules exist. |\n" \
      "| `has_migrations` | True if a recipe may be in the middle of migrating its data. |\n" \
      "| `backup_time_ms` | The time of the latest scheduled backup, or 0 if there is none. " \
      "|\n" \
      "| `backup_period_s` | The time between scheduled backups, or 0 if it is unknown. |\n" \
      "| `backup_failures` | The number of scheduled backups that have failed since the " \
      "latest successful one. |\n" \
      "| `archive_error` | The error that prevents this server from writing its log archive, " \
      "if any. |\n" \
      "| `background_skipped` | The number of expiries and cleanups that the leader has " \
      "skipped and will retry. |\n" \
      "| `background_suspended` | True if the server was started with " \
      "`suspend-background-work`. |\n" \
      "| `archive_gap` | True if the log archive is missing some of the changes made since " \
      "the latest scheduled backup. |\n" \
      "| `archive_delay_ms` | The age of the oldest change that has not been archived yet. |") \
    M(CLIENT_NAME, "client.name", NAME, V(name, s), , \
      "nil", \
      "Sets the name under which this client appears in listings and log messages. The name " \
      "can have up to 63 printable ASCII characters, and no spaces. By convention, it has " \
      "the form `program@host:pid`.") \
    M(CLIENT_LIST, "client.list", MONITOR, , V(after, u), \
      "{node, clients: [{number, name, address, user, key, wire, connected_ms, requests, pending, work, sent_bytes, unread_bytes, watches}], next}", \
      "Lists this server's client connections. If the result has the field `next`, pass its " \
      "value as the option `after` to get the next page. Each entry includes these " \
      "fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `number` | The connection's ID on this server. |\n" \
      "| `name` | The name that the client set with `client.name`. |\n" \
      "| `key` | The number of the user's key with which the client authenticated, or 0 if " \
      "there is none. |\n" \
      "| `wire` | The protocol that the client uses: `msgpack` (this protocol) or " \
      "`zookeeper`. |\n" \
      "| `connected_ms` | How long the connection has been open, in milliseconds. |\n" \
      "| `requests`, `sent_bytes` | The total number of requests from the client, and of " \
      "bytes sent to the client. |\n" \
      "| `pending` | The number of requests that are still in progress. |\n" \
      "| `work` | An estimate of the total time that the server has spent serving the " \
      "connection, in microseconds. |\n" \
      "| `unread_bytes` | The number of bytes that are waiting to be sent to the client. |") \
    M(SESSION_LIST, "session.list", MONITOR, , V(after, u) V(all, b) V(optional, b), \
      "{node, sessions: [{id, name, address, user, key}], next}", \
      "Lists the sessions that are attached to this server, with their clients and users. If " \
      "the result has the field `next`, pass its value as the option `after` to get the next " \
      "page.\n\n" \
      "If the option `all` is true, the result lists every session in the cluster, including " \
      "sessions that are not attached. Each entry then has the form `{id, user, key}`.\n\n" \
      "If the option `optional` is true, a request that fails for lack of permission is "  \
      "not recorded in the audit log or in `user.refused`. Use it if your client can "     \
      "work without this list.") \
    M(SESSION_END, "session.end", ADMIN, V(id, u), , \
      "{zxid}", \
      "Closes any session, including a session of another client. The session's ephemeral " \
      "nodes are deleted. The session's locks are released, but each lock stays unavailable " \
      "to other clients until its lock delay has passed.") \
    M(TOP, "top", MONITOR, , , \
      "{node, within_ms, paths: [{path, requests}]}", \
      "Returns the paths that this server's clients requested most often in the last " \
      "completed 10-second interval. Paths are grouped by their first three components. The " \
      "counts are estimates, because the server samples one request in 16. The field " \
      "`within_ms` is the length of the interval, in milliseconds.") \
    M(SLOW, "slow", MONITOR, , , \
      "{node, requests: [{method, about, name, user, address, ago_ms, took_us, queued_us, disk_us, leader_changes, stalls, call, result}]}", \
      "Returns the slowest requests that this server handled in the last ten minutes. Each " \
      "entry includes these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `about` | The first path or recipe function that the request names, if any. |\n" \
      "| `name` | The name that the client set with `client.name`. |\n" \
      "| `ago_ms` | How many milliseconds ago the request finished. |\n" \
      "| `result` | `ok`, or the name of the error. |\n" \
      "| `queued_us` | How long the request waited before the server started it, in " \
      "microseconds. |\n" \
      "| `disk_us` | How long the server's log writes were taking to reach the disk, in " \
      "microseconds. The value is sampled at the end of the request. |\n" \
      "| `leader_changes` | How many times the leader changed during the request. |\n" \
      "| `stalls` | How many times the server's event loop stalled during the request. |\n" \
      "| `call` | True if the request was a recipe call. Its duration includes any "       \
      "intended waiting, for example for a lock that another client holds. |") \
    M(RECIPE_STATS, "recipe.stats", NAME, , , \
      "{functions: [{name, calls, runs, waits, errors, over_budget, fuel, fuel_max, time_us, rests, rests_until_ms, last_error}], skipped_triggers: [{recipe, function, owner}]}", \
      "Returns the statistics that this server has collected for each recipe function since " \
      "it started.\n\n" \
      "- `calls` counts the calls to the function, and `runs` counts its executions. A call " \
      "that waits runs again each time it wakes up.\n" \
      "- `waits` counts the runs that had to wait.\n"                                      \
      "- `errors` counts the runs that failed.\n"                                          \
      "- `over_budget` counts the runs that exceeded their resource limits (their "        \
      "budget).\n" \
      "- `fuel` is the total work of all runs, measured roughly in Lua instructions. " \
      "`fuel_max` is the work of the most expensive run.\n" \
      "- `time_us` is the total duration of all runs, in microseconds.\n" \
      "- `rests` is the number of times that the function was throttled. The server " \
      "throttles a function that exceeds its budget too often.\n" \
      "- `rests_until_ms` is the UTC time at which the latest throttling ends. It is 0 if " \
      "the function was never throttled.\n" \
      "- `last_error` is the function's most recent error, if the function is a trigger or " \
      "timer.\n" \
      "- `skipped_triggers` lists the triggers that cannot run because of missing " \
      "permissions. A recipe's owner needs read and write permission on each trigger's " \
      "path.\n\n" \
      "Users with the `monitor` or `admin` permission see all statistics. Other users "    \
      "see only the functions that they may call, and see errors only for the recipes "    \
      "that they own.") \
    M(RECIPE_WAITING, "recipe.waiting", OWNER, , , \
      "{calls: [{function, args, session, seq, since_ms, version, replaced, paths: [path]}]}", \
      "Lists the recipe calls that are waiting. Send this request to the leader, because " \
      "only the leader keeps waiting calls. Recipe owners see only the calls to the recipes " \
      "that they own.\n\n" \
      "- `since_ms` is the UTC time at which the call started to wait. A leader change "   \
      "resets this time.\n"                                                                \
      "- `version` identifies the recipe code that the call runs. It is the zxid at "      \
      "which that code was deployed, or 0 for a built-in recipe.\n"                        \
      "- `replaced` is true if a newer version was deployed after the call started.\n"     \
      "- `paths` lists the paths whose changes would wake the call.") \
    M(LOCK_LIST, "lock.list", NAME, , V(path, p) V(recursive, b) V(of_session, u) V(limit, u) V(after, u), \
      "{leader, complete, permitted, now_ms, since_ms, count, locks: [{path, recipe, function, in_delay, acquisitions, waits, wait_ms, wait_ms_max, holds, hold_ms, hold_ms_max, holder_count, waiter_count, absent_waiters, holders: [{session, token, since_ms, node, label}], waiters: [{session, since_ms, older, function, label}]}], deadlocks: [{certain, since_ms, text, cycle: [{session, path}]}]}", \
      "Lists locks and all other declared grants, the longest waiting time first. Send it to " \
      "the leader: other servers know only the holders of `path`. The options select one " \
      "`path`, with `recursive` its subtree, or the locks that `of_session` holds or waits " \
      "for. Of the `count` matches, `limit` are listed (default 100, at most 1000). If holders " \
      "or waiters are missing for lack of room, skip the first ones with `after`.\n\n" \
      "A user sees the paths that it may read or lock. With `monitor` it also sees any `path` " \
      "that it names, without tokens and labels, and the other locks as `(hidden)`. `permitted` tells " \
      "whether it may see `path`.\n\n" \
      "- Statistics begin at `since_ms`, with the leader's term. `wait_ms` includes current waits.\n" \
      "- `complete` is false while holders may be missing.\n" \
      "- `absent_waiters` have a place in the queue, but their calls have not reached this server.\n" \
      "- An `older` waiter began at an unknown time before its `since_ms`.\n" \
      "- `deadlocks` has the last 16, in each of which the first call was failed. `certain` is " \
      "always true.") \
    M(RECIPE_LOG, "recipe.log", OWNER, , , \
      "{runs: [{function, time_ms, zxid, session, seq, fuel, args, said: [text], error, message, stack}]}", \
      "Returns the most recent recipe runs on this server that failed or called `tx:log()`. " \
      "Recipe owners see only the runs of the recipes that they own.\n\n" \
      "The field `said` lists the messages that the run wrote with `tx:log()`. If the run " \
      "failed, `error` is the error's name, `message` is its text, and `stack` is the Lua " \
      "stack trace.\n\n" \
      "The field `args` is nil if the run's arguments are too long to keep. If the function " \
      "ran as a trigger, the entry has the field `path` instead of `args`.") \
    M(RECIPE_PLAN, "recipe.plan", NODES, V(files, v), V(verify, b), \
      "{migrating: [name], changed: [name], ops, zxid}", \
      "Returns the `ops` of a `multi` that stores the changed recipes among `files`, an array " \
      "of `[name, source]`. The method itself is a linearizable read. It skips client " \
      "programs, which require \"tidelock\", and puts libraries before their dependents. It " \
      "fails with `refused` if a new recipe has the name of a built-in one.\n\n" \
      "`migrating` lists the recipes whose data migration is running. Until it is empty, " \
      "`changed` and `ops` are empty, so repeat the request.\n\n" \
      "After the `multi`, repeat the request with `verify`. It then returns no `ops`, and " \
      "fails with `refused` if a migration has failed and was undone.") \
    M(TRANSFER, "transfer", ADMIN, , V(node, u), \
      "{leader}", \
      "Transfers leadership to another server. Send this request to the current leader. The " \
      "option `node` is the ID of the new leader; by default, any server that is up to date " \
      "can take over. The response arrives when another server has become the leader. If no " \
      "server takes over in time, the request fails with `timeout`.") \
    M(MEMBER_LIST, "member.list", NAME, , V(consistency, s), \
      "{number, members: [{id, kind, incarnation, peer, client}], zxid}", \
      "Returns the current members of the cluster. A member's `kind` is `voter`, `learner` " \
      "or `joining`. A `joining` member is still catching up with the leader, and then " \
      "becomes a voter automatically.\n\n" \
      "The field `incarnation` identifies the member's data directory. It is 0 if the member " \
      "ID has been reserved but the server has not joined yet. The field `peer` is the " \
      "member's address for other servers, and `client` is its address for clients.") \
    M(MEMBER_ADD, "member.add", ADMIN, V(peer, s), V(client, s) V(id, u) V(learner, b) V(number, u), \
      "{id, number, members, zxid}", \
      "Reserves a member ID for a server that will join later. The argument `peer` is the " \
      "address at which the other servers will reach the new server. The option `client` is " \
      "the new server's address for clients. The option `id` selects the member ID, from 1 " \
      "to 16. If the option `learner` is true, the new server does not become a voter " \
      "automatically.\n\n" \
      "To make this or any other membership change safe to retry, pass the expected "      \
      "version of the member list:\n\n" \
      "1. Call `member.list`. Its field `number` is the version of the member list.\n" \
      "2. Pass that version as the option `number`.\n\n" \
      "If the member list has changed in the meantime, the request fails with `bad_version`. " \
      "A retry therefore cannot apply the same change twice.") \
    M(MEMBER_PROMOTE, "member.promote", ADMIN, V(id, u), V(number, u), \
      "{id, number, members, zxid}", \
      "Promotes a learner to a voter once the learner has caught up with the leader.") \
    M(MEMBER_DEMOTE, "member.demote", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Demotes a voter to a learner.\n\n" \
      "Member IDs can be reused. To be sure that the request affects the intended "        \
      "server, set the option `incarnation` to the value that `member.list` shows for "    \
      "it. If a different server now has the ID, the request fails with `no_member`.") \
    M(MEMBER_REMOVE, "member.remove", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Removes a server from the cluster. If the server has already been removed, the " \
      "request fails with `no_member`.\n\n" \
      "Member IDs can be reused. To be sure that the request affects the intended "        \
      "server, set the option `incarnation` to the value that `member.list` shows for "    \
      "it. If a different server now has the ID, the request fails with `no_member`.") \
    M(MEMBER_JOIN, "member.join", SERVER, V(peer, s) V(client, s) V(incarnation, u), V(learner, b) V(number, u) V(level, u), \
      "{id, number, members, zxid, cluster, founding}", \
      "Adds the calling server to the cluster. A server sends this request when it is " \
      "started with `tidelockd --join` and an empty data directory.\n\n"                   \
      "- The argument `incarnation` is the random ID of the joining server's data "        \
      "directory.\n"                                                                       \
      "- The option `level` is the newest data format (format level) that the joining "    \
      "server supports.\n"                                                                 \
      "- The result's field `founding` is the cluster ID.") \
    M(CLUSTER_INIT, "cluster.init", ADMIN, , , \
      "nil", \
      "Lets this empty server create a cluster, once all initial members have received this " \
      "request. Fails with `member_exists` if the server already belongs to a cluster.") \
    M(UPGRADE, "upgrade", ADMIN, V(level, u), , \
      "{zxid}", \
      "Sets the cluster's format level, which is the version of its data format. The "     \
      "request fails with `not_all_ready` unless every server supports the new level. "    \
      "A level cannot be lowered.") \
    M(USER_ADD, "user.add", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(admin, b) V(note, s) V(cert, s) V(ttl_ms, u), \
      "{name, number, key, cluster, ca, zxid}", \
      "Creates a key for a user, and also creates the user if it does not exist yet. The " \
      "result includes the key, the cluster's name, and the cluster's CA certificate in PEM " \
      "format (the field `ca`). The field `number` identifies the key in `user.list` and " \
      "`user.remove`.\n\n" \
      "Save the key: the servers do not store it and cannot return it again. If the "      \
      "response is lost, retry with the same `session` and `seq`. The retry replaces the " \
      "lost key with a new key that has the same `number`.\n\n" \
      "- The option `cert` lets the user authenticate with a client certificate instead of a " \
      "key. Its value is a URI or DNS name from that certificate.\n" \
      "- If the option `admin` is true, the user gets every permission.\n" \
      "- If the option `ttl_ms` is given, the key expires after that many milliseconds.\n" \
      "- The option `note` is a comment that `user.list` shows with the key.") \
    M(USER_REMOVE, "user.remove", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(key, u), \
      "{zxid}", \
      "Removes a user and all of its keys. To remove only one key, set the option `key` to " \
      "the number of that key. The servers close all connections that used a removed key. The " \
      "result's `zxid` is the transaction that revoked the keys.") \
    M(USER_LIST, "user.list", ADMIN, , READS V(user, s), \
      "{users: [{name, problem, rules: [text], keys: [{number, created_ms, until_ms, note, cert}]}], zxid}", \
      "Lists all users with their rules and keys. To list only one user, set the option " \
      "`user`. The result never contains a secret. The field `until_ms` is the UTC time at " \
      "which a key expires. If a user's stored rules are no longer valid, the field `problem` " \
      "explains why.") \
    M(USER_ALLOW, "user.allow", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds an allow rule to a user. If the option `remove` is true, the rule is removed " \
      "instead. Example rules:\n\n" \
      "- `read,write /apps/web` allows reading and writing that subtree.\n" \
      "- `lock /locks/web` allows calling the recipe `lock` on that subtree.\n" \
      "- `read /apps only` allows reading `/apps`, but not its descendants.\n\n" \
      "If another client changes the user's rules at the same time, the request fails with " \
      "`bad_version` and can be retried.\n\n" \
      "A user's rules are stored in the node `/tidelock/access/users/NAME`, where NAME is " \
      "the argument `name`. The caller needs the permission `admin` on that node.") \
    M(USER_DENY, "user.deny", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds or removes a deny rule. This method takes the same arguments and options as " \
      "`user.allow`. A deny rule overrides every allow rule.\n\n" \
      "A user's rules are stored in the node `/tidelock/access/users/NAME`, where NAME is " \
      "the argument `name`. The caller needs the permission `admin` on that node.") \
    M(USER_CAN, "user.can", NAME, V(name, s) V(right, s) V(path, p), READS, \
      "{can, exists, rule, needs, zxid}", \
      "Checks whether a user has a permission on a path. The argument `right` is a permission " \
      "such as `read`, or the name of a recipe such as `lock`. Administrators may check any " \
      "user. Other users may check only their own permissions.\n\n" \
      "- The field `rule` is the rule that allows or denies the access. It is nil if no rule " \
      "applies.\n" \
      "- The field `needs` suggests a rule that you could add to allow the access. It is nil " \
      "if there is no suggestion.\n" \
      "- The field `exists` is false if the user does not exist.") \
    M(USER_REFUSED, "user.refused", MONITOR, , V(user, s), \
      "{node, refused: [{time_ms, user, key, do, path, count, needs}]}", \
      "Lists the requests that this server has denied since it started, newest first. Each " \
      "server keeps its own list. With the setting `access = permissive`, the list shows the " \
      "requests that `access = closed` would have denied.\n\n" \
      "The field `do` is the permission that was missing on `path`. The field `count` is the " \
      "number of times that this denial occurred, and `time_ms` is the UTC time of the " \
      "latest occurrence.\n\n" \
      "The field `needs` suggests a rule that you could add to allow the request. If a "   \
      "deny rule blocked the request, `needs` is empty and `deny_rule` is true, because "  \
      "a deny rule overrides every allow rule.") \
    M(CERTIFICATES, "certificates", NAME, , , \
      "{node, members, certificate, ca}", \
      "Returns this server's certificate and the CA certificates that the server trusts, in " \
      "PEM format. The fields `certificate` and `ca` are nil if the server does not use TLS. " \
      "The field `members` is the number of servers in the cluster.") \
    M(BACKUP_READ, "backup.read", BACKUP, , V(slot, u) V(after, s), \
      "{slot, nodes, head} or {cells, more}", \
      "Reads a snapshot of this server's data in chunks. The command `tidelock backup save` " \
      "uses this method.\n\n" \
      "1. Send the first request without the option `slot`. The server takes a snapshot and " \
      "returns its log position in the field `slot`.\n" \
      "2. Request the first chunk by passing that position as the option `slot`. The field " \
      "`cells` of the result contains key-value entries.\n" \
      "3. While the field `more` is true, request the next chunk. Pass the same `slot`, and " \
      "set the option `after` to the last key in the previous chunk.\n\n" \
      "The request fails with `busy` while another backup or a snapshot transfer is running. " \
      "If the request fails with `stale`, start the backup again from the beginning. The " \
      "encoding of the fields `head` and `cells` is described in core/FORMATS.md.")
/* clang-format on */

enum method {
    METHOD_NONE = 0,
#define M(id, name, needs, arguments, options, result, text) METHOD_##id,
    METHODS(M)
#undef M
        METHOD_COUNT
};

#endif
