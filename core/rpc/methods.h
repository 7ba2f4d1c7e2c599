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
#define WRITE_OPTIONS V(session, u) V(seq, u) V(ack, u) V(guard, g) V(alive, u) V(abandon, b)

/* READS: those of every read, which say how new what it tells must be, as get explains. */
#define READ_OPTIONS V(consistency, s) V(at_least, u) V(max_lag_ms, u)

/* What the server can do beyond the first release, as the answer to hello names it: F(name,
 * meaning). A client that depends on one of these looks for its name. */
#define FEATURES(F)                                                                        \
    F("client_name", "The method `client.name` sets the client's name.")                   \
    F("bin_text", "Clients may encode names, paths and other text as MessagePack bin.")    \
    F("hello_options", "The method `hello` ignores unknown options.")                      \
    F("session_ack",                                                                       \
      "The method `session.ack` can acknowledge results while an earlier call is still "   \
      "waiting.")                                                                          \
    F("abandon",                                                                           \
      "A write with the option `abandon` consumes its sequence number (`seq`) but "        \
      "changes nothing.")                                                                  \
    F("grant_watch",                                                                       \
      "The method `grant.watch` reports when a session's ephemeral nodes are deleted.")    \
    F("mirror_lease", "The method `mirror.lease` grants leases for linearizable mirrors.") \
    F("session_ended", "The server sends the notification `session_ended` when a session ends.")

/* What a method takes where `access = closed`: F(word, meaning). */
#define METHOD_NEEDS(F)                                                                    \
    F(NOTHING, "no authentication")                                                        \
    F(NAME, "an authenticated user, but no particular permission")                         \
    F(NODES, "permissions on the nodes that it accesses")                                        \
    F(MONITOR, "the permission `monitor` or `admin` on `/`")                               \
    F(OWNER,                                                                               \
      "a rule that lets the user own recipes (`allow own`), or the permission `monitor` "  \
      "or `admin` on `/`")                                                                 \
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
    M(HELLO, "hello", NOTHING, V(proto, u), V(cluster, s) V(members, b) V(key, s), \
      "{proto, version, cluster, node, leader, members: [{id, client, zone}], features: [name], level, zone, lead_priority, zone_count, ready, ...}", \
      "Performs the handshake with a server. `hello` must be the first request on a " \
      "connection, and it is the only method that ignores unknown options.\n\n" \
      "- The argument `proto` selects protocol version 2 (the default) or 1. See " \
      "[Compatibility](#compatibility).\n" \
      "- If the option `cluster` is given, it must match the cluster's name.\n" \
      "- If the option `members` is true, the server notifies the client when the cluster " \
      "membership changes.\n" \
      "- The option `key` authenticates a user. The server accepts a key only over TLS or a " \
      "Unix socket. If the key is wrong, the server responds with `bad_key` after one second " \
      "and closes the connection.\n\n" \
      "The result includes these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `level` | The cluster's format level. |\n" \
      "| `founding` | The cluster ID. This field requires format level 2 or higher. |\n" \
      "| `recoveries` | The number of disaster recoveries that the cluster has been through. " \
      "This field requires format level 2 or higher. If two servers report the same cluster " \
      "ID, the server with more recoveries has the current data. |\n" \
      "| `members` | The members of the cluster. A member's `zone` is omitted if the server " \
      "does not know it. |\n" \
      "| `zone_count` | The number of different zones in the cluster. The value is 0 if the " \
      "zone of any member is unknown. |\n" \
      "| `ready` | True if the server has a leader, has caught up with the leader, has free " \
      "disk space and is not shutting down. |") \
    M(PING, "ping", NOTHING, , , \
      "nil", \
      "Returns immediately, without contacting other servers.") \
    M(SESSION_OPEN, "session.open", NAME, , V(timeout_ms, u), \
      "{id, secret, timeout_ms, zxid}", \
      "Opens a session and attaches it to this connection.") \
    M(SESSION_ATTACH, "session.attach", NAME, V(id, u) V(secret, x), , \
      "{timeout_ms, last, zxid}", \
      "Attaches an existing session to this connection and renews the session. In the result, " \
      "`last` is the highest sequence number (`seq`) that the leader has processed for the " \
      "session.") \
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
      "Confirms that the client has received the results of a session's writes, so that the " \
      "servers can discard those results. The session must be attached to this connection. " \
      "The request acknowledges every sequence number up to the argument `through`, unless " \
      "the number is listed in the argument `except`. That list must be in ascending order " \
      "and can contain up to 8192 numbers.\n\n" \
      "Use this method after receiving a large result. Also use it while a recipe call is " \
      "waiting, because the write option `ack` cannot advance past a call that has no result " \
      "yet.") \
    M(GRANT_WATCH, "grant.watch", NAME, V(session, u) V(path, p) V(token, u), , \
      "{held}", \
      "Checks whether a session still holds a grant, such as a lock. The session must be " \
      "attached to this connection. The grant is held if the node at `path` exists, belongs " \
      "to the session, and has a `czxid` equal to `token`. The user needs no permission on " \
      "the node.\n\n" \
      "The request also subscribes the connection to `ephemeral_deleted` notifications for " \
      "all ephemeral nodes of the session. See [Lost sessions and " \
      "grants](#lost-sessions-and-grants).") \
    M(CREATE, "create", NODES, V(path, p) V(data, d), WRITES V(ephemeral, b) V(sequential, b) V(parents, b) V(container, b) V(ttl_ms, u) V(linger_ms, u), \
      "{path, zxid, stat}", \
      "Creates a node and returns its final path. These options limit the node's lifetime:\n\n" \
      "- If `ephemeral` is true, the node is deleted when its session ends.\n" \
      "- `linger_ms` keeps the path of an ephemeral node reserved for up to 60000 " \
      "milliseconds after the session expires. During that time, an empty node without an " \
      "owner occupies the path.\n" \
      "- If `container` is true, the node is deleted in the same transaction as its last " \
      "child.\n" \
      "- `ttl_ms` sets the node's time to live (TTL) in milliseconds. The node is deleted if " \
      "it has no children and has not been changed or touched for that time.") \
    M(SET, "set", NODES, V(path, p) V(data, d), WRITES V(version, i), \
      "{zxid, stat}", \
      "Replaces a node's data.") \
    M(DELETE, "delete", NODES, V(path, p), WRITES V(version, i), \
      "{zxid}", \
      "Deletes a node that has no children.") \
    M(TOUCH, "touch", NODES, V(path, p), WRITES, \
      "{zxid, stat}", \
      "Restarts a node's time to live (TTL). The request changes only the node's `mtime` and " \
      "does not fire any watch.") \
    M(DELETE_TREE, "delete_tree", NODES, V(path, p), WRITES V(partly, b), \
      "{zxid, deleted, more}", \
      "Deletes a subtree of up to 10000 nodes. If the subtree is larger, the request fails " \
      "with `too_large`.\n\n" \
      "To delete a larger subtree, set the option `partly`. The server then deletes as many " \
      "nodes as fit in one transaction, starting with the leaves. Repeat the request while " \
      "the result's field `more` is true.") \
    M(COPY, "copy", NODES, V(path, p) V(to, p), WRITES, \
      "{zxid, copied}", \
      "Copies a subtree of up to 10000 nodes from `path` to the path `to`, which must not " \
      "exist yet. Ephemeral nodes are not copied. The copied nodes keep their sequence " \
      "counters and ZooKeeper ACLs.") \
    M(QUOTA_SET, "quota.set", NODES, V(path, p), WRITES V(nodes, u) V(bytes, u), \
      "{zxid}", \
      "Sets the quota of a subtree. The option `nodes` limits the number of nodes, and the " \
      "option `bytes` limits the total size of their data. If an option is omitted or 0, that " \
      "quantity is unlimited. To remove the quota, omit both options.") \
    M(QUOTA_LIST, "quota.list", NODES, , READS, \
      "{quotas: [{path, nodes, bytes, nodes_used, bytes_used}], nodes, bytes, zxid}", \
      "Returns all quotas and their current usage. The fields `nodes` and `bytes` at the top " \
      "level of the result describe the whole tree.") \
    M(MULTI, "multi", NODES, V(ops, o), WRITES, \
      "{zxid, results: [{kind, path, stat, data, deleted, copied}]}", \
      "Applies a list of operations atomically: either all of them take effect or none does. " \
      "Each operation is an array, and the client may omit elements at the end of that array.\n\n" \
      "| Operation | Effect |\n" \
      "|---|---|\n" \
      "| `[\"create\", path, data, options]` | Creates a node. `options` is a map with " \
      "options of the method `create`. |\n" \
      "| `[\"set\", path, data, version]` | Replaces a node's data. |\n" \
      "| `[\"delete\", path, version]` | Deletes a node. |\n" \
      "| `[\"check\", path, version]` | Fails unless the node exists and has the given " \
      "version. |\n" \
      "| `[\"absent\", path]` | Fails if the node exists. |\n" \
      "| `[\"guard\", path, token]` | Fails unless the node exists and its `czxid` equals " \
      "`token`. |\n" \
      "| `[\"alive\", session]` | Fails if the session has expired or was closed. |\n" \
      "| `[\"get\", path]` | Returns a node's data and stat, including the changes made by " \
      "earlier operations in the list. |\n" \
      "| `[\"stat\", path]` | Returns a node's stat, including the changes made by earlier " \
      "operations in the list. Returns nil if the node does not exist. |\n" \
      "| `[\"touch\", path]` | Restarts a node's time to live. |\n" \
      "| `[\"delete_tree\", path]` | Deletes a subtree. |\n" \
      "| `[\"copy\", path, to]` | Copies a subtree. |\n" \
      "| `[\"sequence\", path, next]` | Raises the node's sequence counter, so that its next " \
      "sequential child gets the number `next`. Requires the `create` permission on the node " \
      "and format level 3. |\n" \
      "| `[\"acl\", path]` | Works like `get`, but returns the node's ZooKeeper ACL instead " \
      "of its data. The ACL is encoded in Jute, ZooKeeper's serialization format, and is nil " \
      "if the node is open to all clients. Requires the `admin` permission on the node. |\n" \
      "| `[\"restore\", path, {version, aversion, ctime, mtime, sequence, acl}]` | Overwrites " \
      "these six metadata fields of the node and returns its stat. A numeric field that is " \
      "omitted is set to 0. If `acl` is omitted, the node's ACL becomes open to all clients. " \
      "The operation does not fire any watch. Requires the `admin` permission on the node and " \
      "format level 3. |") \
    M(GET, "get", NODES, V(path, p), READS, \
      "{data, stat, zxid}", \
      "Returns a node's data and stat. The option `consistency` selects how recent the data " \
      "must be:\n\n" \
      "| Consistency level | Guarantee |\n" \
      "|---|---|\n" \
      "| `strong` | The read is linearizable. This is the default. |\n" \
      "| `session` | The result includes every change up to the zxid in the option " \
      "`at_least`. To read its own writes on any server, a client passes the highest zxid " \
      "that it has seen. |\n" \
      "| `bounded` | The data is at most `max_lag_ms` milliseconds old. If the server cannot " \
      "guarantee that, the read fails with `stale`. |\n" \
      "| `any` | The server returns its local data immediately, even without a quorum. The " \
      "result's field `age_ms` shows how long the server has been without a leader. |") \
    M(STAT, "stat", NODES, V(path, p), READS, \
      "{stat, zxid}", \
      "Returns a node's stat.") \
    M(CHILDREN, "children", NODES, V(path, p), READS V(after, s) V(limit, u), \
      "{children: [name], more, stat, zxid}", \
      "Returns the names of a node's children, one page at a time, sorted by byte value. To " \
      "get the next page, set the option `after` to the last name of the previous page.") \
    M(TREE, "tree", NODES, V(path, p), READS V(after, p) V(limit, u) V(depth, u) V(data, b), \
      "{nodes: [{path, stat, data}], more, zxid}", \
      "Returns the nodes of a subtree, one page at a time. Parents come before their " \
      "children, and children are sorted by the byte values of their names.\n\n" \
      "- To get the next page, set the option `after` to the last path of the previous page.\n" \
      "- The option `depth` limits how many levels of the subtree are returned.\n" \
      "- If the option `data` is true, the result includes each node's data.\n" \
      "- The option `limit` sets the page size, which can be at most 1000 nodes.\n\n" \
      "The result can contain these additional fields:\n\n" \
      "- A node has the field `sequence` if its sequence counter does not fit in 31 bits. The " \
      "field contains that counter.\n" \
      "- `partial` is true if the page omits nodes that the user has no permission to read.\n" \
      "- `partial_data` is true if at least one of the omitted nodes is outside `/tidelock`.") \
    M(WATCH, "watch", NODES, V(path, p) V(watch, u), V(data, b) V(children, b) V(once, b) V(since, u) V(value, b) V(consistency, s) V(recursive, b) V(snapshot, b), \
      "{zxid, stat}", \
      "Registers a watch on a path. The argument `watch` is a number that the client chooses " \
      "to identify the watch. See [Watches](#watches).") \
    M(WATCH_MANY, "watch.many", NODES, V(watches, w), V(since, u), \
      "{zxid, refused: [[watch, code]]}", \
      "Registers several watches in one request. Each watch is an array `[watch, path, {data, " \
      "children, recursive, once, value}]`, in which the map of options may be omitted. The " \
      "result's field `refused` lists the watches that the server rejected. All other watches " \
      "are registered.") \
    M(UNWATCH, "unwatch", NAME, V(watch, u), , \
      "nil", \
      "Removes a watch. The server sends no events for the watch after the response. The " \
      "request succeeds even if the watch does not exist.") \
    M(MIRROR_ENABLE, "mirror.enable", ADMIN, V(path, p), WRITES V(lease_ms, u), \
      "{zxid}", \
      "Allows clients to keep linearizable mirrors (in-memory copies) of a subtree. The " \
      "subtree does not have to exist yet. The option `lease_ms` sets the lease duration, " \
      "from 100 to 10000 milliseconds (default: 1000). If mirrors are already enabled for the " \
      "subtree, the request changes the lease duration.\n\n" \
      "Mirrors can be enabled for at most 64 subtrees. They cannot be enabled for `/`, or for " \
      "paths in `/tidelock` or `/zookeeper`. This method requires format level 3.") \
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
      "Releases a mirror lease after the server has asked for it back with a `recall` " \
      "notification. The server handles this request immediately, without waiting for earlier " \
      "requests. The request succeeds even if the arguments match no pending `recall` " \
      "notification.") \
    M(CALL, "call", NODES, V(function, s) V(args, v), WRITES V(timeout_ms, u), \
      "{value, zxid}", \
      "Runs a recipe function, such as `lock.acquire`, as one transaction. The function may " \
      "wait, for example until a lock is free. The option `timeout_ms` limits the waiting " \
      "time.") \
    M(QUERY, "query", NODES, V(function, s) V(args, v), READS V(explain, b), \
      "{value, zxid}", \
      "Runs a recipe function on this server in read-only mode. A query supports the same " \
      "consistency levels as `get`. It needs no session and is not written to the replicated " \
      "log. If the function tries to write or wait, the query fails with `read_only`.\n\n" \
      "If the option `explain` is true, the server performs a dry run: it reports what a call " \
      "of the function would do, but changes nothing. The result is then `{explained, " \
      "zxid}`, where `explained` is a map with these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `value` | The function's return value, if the call would not fail. |\n" \
      "| `error`, `message` | The name and the text of the error, if the call would fail. |\n" \
      "| `waits` | True if the call would wait. |\n" \
      "| `waits_for` | The paths on which the call would wait for a change. |\n" \
      "| `within_ms` | The longest time that the call would wait before it runs again. The " \
      "value is 0 if only a change can wake the call. |\n" \
      "| `steps` | The recipe API calls that the function made, each as `[source location, " \
      "API function, path, fuel used so far]`. |\n" \
      "| `lines` | The cost of each source line, as `[source location, execution count, fuel, " \
      "nanoseconds]`. |\n" \
      "| `writes` | The writes that the call would make, each as `[kind, path, bytes]`. |\n" \
      "| `wakes` | The function names of the waiting calls that this call would wake. |\n" \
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
      "| `shipped` | The list of built-in recipes. |\n" \
      "| `members` | The members of the cluster, each as `{id, kind, peer, client, chosen}`. " \
      "|\n" \
      "| `has_users` | True if any users or permission rules exist. |\n" \
      "| `has_migrations` | True if a recipe's data migration may be running. |\n" \
      "| `backup_time_ms` | The time of the latest scheduled backup, or 0 if there is none. |\n" \
      "| `archive_error` | The error that prevents this server from writing its log archive, " \
      "if any. |\n" \
      "| `archive_gap` | True if the log archive has a gap after the latest scheduled backup. " \
      "|\n" \
      "| `archive_delay_ms` | The age of the oldest change that has not been archived yet. |") \
    M(CLIENT_NAME, "client.name", NAME, V(name, s), , \
      "nil", \
      "Sets the name under which this client appears in listings and log messages. The name " \
      "can have up to 63 printable characters. By convention, it has the form " \
      "`program@host:pid`.") \
    M(CLIENT_LIST, "client.list", MONITOR, , V(after, u), \
      "{node, clients: [{number, name, address, user, key, wire, connected_ms, requests, pending, work, sent_bytes, unread_bytes, watches}], next}", \
      "Lists this server's client connections. The fields `requests`, `work` and `sent_bytes` " \
      "are totals since the connection was opened. The field `work` is the server time that " \
      "the connection has used, roughly in microseconds. If the result has the field `next`, " \
      "pass its value as the option `after` to get the next page.") \
    M(SESSION_LIST, "session.list", MONITOR, , V(after, u) V(all, b) V(optional, b), \
      "{node, sessions: [{id, name, address, user, key}], next}", \
      "Lists the sessions that are attached to this server, with their clients and users. If " \
      "the result has the field `next`, pass its value as the option `after` to get the next " \
      "page.\n\n" \
      "If the option `all` is true, the result lists every session in the cluster, including " \
      "sessions that are not attached. Each entry then has the form `{id, user, key}`.\n\n" \
      "The server normally records a denied request in the audit log and in the list that " \
      "`user.refused` returns. If the option `optional` is true, a denial of this request is " \
      "not recorded.") \
    M(SESSION_END, "session.end", ADMIN, V(id, u), , \
      "{zxid}", \
      "Closes any session, including a session of another client. The session's ephemeral " \
      "nodes are deleted. Each lock that the session held becomes available after its lock " \
      "delay has passed.") \
    M(TOP, "top", MONITOR, , , \
      "{node, within_ms, paths: [{path, requests}]}", \
      "Returns the paths that this server's clients requested most often in the last " \
      "completed 10-second interval. Paths are grouped by their first three components. The " \
      "counts are estimates, because the server samples one request in 16.") \
    M(SLOW, "slow", MONITOR, , , \
      "{node, requests: [{method, about, name, user, address, ago_ms, took_us, queued_us, disk_us, leader_changes, stalls, call, result}]}", \
      "Returns the slowest requests that this server handled in the last ten minutes. Each " \
      "entry includes these fields:\n\n" \
      "| Field | Meaning |\n" \
      "|---|---|\n" \
      "| `queued_us` | How long the request waited before the server started it, in " \
      "microseconds. |\n" \
      "| `disk_us` | The latency of syncing the log to disk when the request ended, in " \
      "microseconds. |\n" \
      "| `leader_changes` | How many times the leader changed during the request. |\n" \
      "| `stalls` | How many times the server's event loop stalled during the request. |\n" \
      "| `call` | True if the request was a recipe call. A call can be slow because it waited " \
      "for other clients. |") \
    M(RECIPE_STATS, "recipe.stats", NAME, , , \
      "{functions: [{name, calls, runs, waits, errors, over_budget, fuel, fuel_max, time_us, rests, rests_until_ms, last_error}], skipped_triggers: [{recipe, function, owner}]}", \
      "Returns the statistics that this server has collected for each recipe function since " \
      "it started.\n\n" \
      "- A function that exceeds its budget too often is throttled. The field " \
      "`rests_until_ms` is the UTC time at which the throttling ends.\n" \
      "- The field `last_error` contains the most recent error of a trigger or timer.\n" \
      "- The field `skipped_triggers` lists the triggers that do not run because their owner " \
      "lacks read and write permission on the trigger's path.\n\n" \
      "Users with the `monitor` or `admin` permission see all statistics. Other users see " \
      "only the functions that they may call, and they see errors only for the recipes that " \
      "they own.") \
    M(RECIPE_WAITING, "recipe.waiting", OWNER, , , \
      "{calls: [{function, args, session, seq, since_ms, version, replaced, paths: [path]}]}", \
      "Lists the recipe calls that are waiting. Send this request to the leader, because only " \
      "the leader keeps waiting calls. Recipe owners see only the calls to the recipes that " \
      "they own.\n\n" \
      "The field `since_ms` is the UTC time at which the call started to wait on the current " \
      "leader. The field `version` identifies the recipe source that the call runs: it is the " \
      "zxid of that source, or 0 for a built-in recipe.") \
    M(RECIPE_LOG, "recipe.log", OWNER, , , \
      "{runs: [{function, time_ms, zxid, session, seq, fuel, args, said: [text], error, message, stack}]}", \
      "Returns the most recent recipe runs on this server that failed or called `tx:log()`. " \
      "Recipe owners see only the runs of the recipes that they own.\n\n" \
      "The field `args` is nil if the run's arguments are too long to keep. The entry for a " \
      "trigger has the field `path` instead of `args`.") \
    M(TRANSFER, "transfer", ADMIN, , V(node, u), \
      "{leader}", \
      "Transfers leadership to another server. Send this request to the current leader. The " \
      "option `node` is the ID of the new leader; by default, any server that is up to date " \
      "can take over. The response arrives when another server has become the leader. If no " \
      "server takes over in time, the request fails with `timeout`.") \
    M(MEMBER_LIST, "member.list", NAME, , V(consistency, s), \
      "{number, members: [{id, kind, incarnation, peer, client}], zxid}", \
      "Returns the current members of the cluster. A member's `kind` is `voter`, `learner` or " \
      "`joining`. A joining member is a learner that becomes a voter once it has caught up " \
      "with the leader. If a member's field `incarnation` is 0, its ID is reserved for a " \
      "server that has not joined yet.") \
    M(MEMBER_ADD, "member.add", ADMIN, V(peer, s), V(client, s) V(id, u) V(learner, b) V(number, u), \
      "{id, number, members, zxid}", \
      "Reserves a member ID for a new server, which will later join with the peer address in " \
      "the argument `peer`.\n\n" \
      "Every method that changes the membership accepts the option `number`. Set it to the " \
      "`number` that `member.list` returned, which is the version of the member list. If the " \
      "list has changed since then, the request fails with `bad_version`. This check prevents " \
      "a repeated request from being applied twice.") \
    M(MEMBER_PROMOTE, "member.promote", ADMIN, V(id, u), V(number, u), \
      "{id, number, members, zxid}", \
      "Promotes a learner to a voter once the learner has caught up with the leader.") \
    M(MEMBER_DEMOTE, "member.demote", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Demotes a voter to a learner.") \
    M(MEMBER_REMOVE, "member.remove", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Removes a server from the cluster. If the server has already been removed, the request " \
      "fails with `no_member`.") \
    M(MEMBER_JOIN, "member.join", SERVER, V(peer, s) V(client, s) V(incarnation, u), V(learner, b) V(number, u) V(level, u), \
      "{id, number, members, zxid, cluster, founding}", \
      "Adds the calling server to the cluster. A server sends this request when it is started " \
      "with `tidelockd --join` and an empty data directory. The option `level` is the newest " \
      "format level that the joining server supports.") \
    M(UPGRADE, "upgrade", ADMIN, V(level, u), , \
      "{zxid}", \
      "Sets the cluster's format level. To raise the level, every server must support the new " \
      "level; otherwise the request fails with `not_all_ready`. The only possible rollback " \
      "is from level 2 to level 1.") \
    M(USER_ADD, "user.add", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(admin, b) V(note, s) V(cert, s) V(ttl_ms, u), \
      "{name, number, key, cluster, ca, zxid}", \
      "Creates a key for a user, and also creates the user if it does not exist yet. The " \
      "result includes the key, the cluster's name, and the cluster's CA certificate in PEM " \
      "format (the field `ca`).\n\n" \
      "The key is returned only once, because the servers do not store it. If the client " \
      "repeats the request with the same `seq`, it receives a new key that has the same key " \
      "number.\n\n" \
      "- To authenticate the user with a client certificate instead of a key, set the option " \
      "`cert` to a URI or DNS name that the certificate contains.\n" \
      "- If the option `admin` is true, the user gets every permission.\n" \
      "- If the option `ttl_ms` is given, the key expires after that many milliseconds.") \
    M(USER_REMOVE, "user.remove", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(key, u), \
      "{zxid}", \
      "Removes a user and all of its keys. To remove only one key, set the option `key` to " \
      "the number of that key. The removed keys become invalid at the zxid in the result, and " \
      "the servers close the connections that used them.") \
    M(USER_LIST, "user.list", ADMIN, , READS V(user, s), \
      "{users: [{name, problem, rules: [text], keys: [{number, created_ms, until_ms, note, cert}]}], zxid}", \
      "Lists all users with their rules and keys. To list only one user, set the option " \
      "`user`. The result never contains a secret. The field `until_ms` is the UTC time at " \
      "which a key expires. The field `problem` is present if the user's stored rules are no " \
      "longer valid.") \
    M(USER_ALLOW, "user.allow", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds an allow rule to a user. Examples of rules are `read,write /apps/web`, `lock " \
      "/locks/web` and `read /apps only`. If the option `remove` is true, the rule is removed " \
      "instead. If another client changes the user's rules at the same time, the request " \
      "fails with `bad_version` and can be retried.") \
    M(USER_DENY, "user.deny", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds or removes a deny rule. This method takes the same arguments and options as " \
      "`user.allow`. A deny rule overrides every allow rule.") \
    M(USER_CAN, "user.can", NAME, V(name, s) V(right, s) V(path, p), READS, \
      "{can, exists, rule, needs, zxid}", \
      "Checks whether a user has a permission on a path, or may call a recipe on that path. " \
      "Administrators may check any user. Other users may check only their own permissions.\n\n" \
      "- The field `rule` is the existing rule that allows or denies the operation, or nil.\n" \
      "- The field `needs` is the rule that would have to be added to allow the operation, or " \
      "nil.\n" \
      "- The field `exists` is false if the user does not exist.") \
    M(USER_REFUSED, "user.refused", MONITOR, , V(user, s), \
      "{node, refused: [{time_ms, user, key, do, path, count, needs}]}", \
      "Lists the requests that this server has denied since it started, newest first. Each " \
      "server keeps its own list. The list also includes requests that the server allowed, " \
      "but would have denied with the setting `access = closed`.\n\n" \
      "The field `needs` is the rule that would allow the request. If a deny rule blocks the " \
      "request, `needs` is empty and the field `deny_rule` is true.") \
    M(CERTIFICATES, "certificates", NAME, , , \
      "{node, members, certificate, ca}", \
      "Returns this server's certificate and the CA certificates that the server trusts, in " \
      "PEM format. Both fields are nil if the server does not use TLS. The field `members` is " \
      "the number of servers in the cluster.") \
    M(BACKUP_READ, "backup.read", BACKUP, , V(slot, u) V(after, s), \
      "{slot, nodes, head} or {cells, more}", \
      "Reads a snapshot of this server's data in chunks. The command `tidelock backup save` " \
      "uses this method.\n\n" \
      "1. Send the first request without the option `slot`. The server takes a snapshot and " \
      "returns its log position in the field `slot`.\n" \
      "2. To read each chunk, send a request with that value as the option `slot`. Set the " \
      "option `after` to the last key of the previous chunk.\n\n" \
      "The request fails with `busy` while another backup or a snapshot transfer is running. " \
      "If the request fails with `stale`, start the backup again from the beginning. The " \
      "encoding of the fields `head` and `cells` is described in docs/internals/formats.md.")
/* clang-format on */

enum method {
    METHOD_NONE = 0,
#define M(id, name, needs, arguments, options, result, text) METHOD_##id,
    METHODS(M)
#undef M
        METHOD_COUNT
};

#endif
