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
    F("client_name", "client.name sets the client's name")                          \
    F("bin_text", "names, paths and other texts may be sent as bin")                       \
    F("hello_options", "hello ignores options that the server does not know")              \
    F("session_ack", "session.ack acknowledges later results while a call still waits")    \
    F("abandon", "a write with the option `abandon` uses up its seq but has no effect")     \
    F("grant_watch", "grant.watch reports the deletion of a session's ephemeral nodes")    \
    F("mirror_lease", "mirror.lease grants the leases of linearizable mirrors")            \
    F("session_ended", "the notification session_ended reports the end of a session")

/* What a method takes where `access = closed`: F(word, meaning). */
#define METHOD_NEEDS(F)                                                                    \
    F(NOTHING, "nothing")                                                                  \
    F(NAME, "an authenticated user, with any permissions")                                                 \
    F(NODES, "permissions on the nodes that it accesses")                                        \
    F(MONITOR, "the permission `monitor` or `admin` on `/`")                               \
    F(OWNER, "an `own` rule, or the permission `monitor` or `admin` on `/`")               \
    F(BACKUP, "the permission `backup` or `admin` on `/`")                                 \
    F(ADMIN, "the permission `admin` on `/`")                                                   \
    F(SERVER, "the certificate of a server of this cluster, or `admin` on `/`")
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
      "Must be the first request on a connection. `proto` is 2 (the default) or 1; see the " \
      "section on compatibility. If `cluster` is given, it must match the cluster's name. With " \
      "`members`, the server notifies the client of membership changes. `key` authenticates a " \
      "user and is accepted only over TLS or a Unix socket; a wrong key fails with bad_key " \
      "after one second and closes the connection. This is the only method that ignores unknown" \
      " options. In the result, `level` is the cluster's format level. From level 2 on, " \
      "`founding` is the cluster ID and `recoveries` counts disaster recoveries. If two servers " \
      "have the same cluster ID, the server with more recoveries is current. A member has " \
      "`zone` only if it is known. `zone_count` is the number of different zones, or 0 if some member's zone is not " \
      "known. `ready` is true if the server has a leader, is caught up, has disk space and is not " \
      "stopping.") \
    M(PING, "ping", NOTHING, , , \
      "nil", \
      "Returns immediately, without contacting other servers.") \
    M(SESSION_OPEN, "session.open", NAME, , V(timeout_ms, u), \
      "{id, secret, timeout_ms, zxid}", \
      "Opens a session and attaches it to this connection.") \
    M(SESSION_ATTACH, "session.attach", NAME, V(id, u) V(secret, x), , \
      "{timeout_ms, last, zxid}", \
      "Attaches a session to this connection and renews it. `last` is the highest seq that the " \
      "leader has processed.") \
    M(SESSION_RENEW, "session.renew", NAME, V(id, u), , \
      "{timeout_ms, zxid}", \
      "Renews an attached session. The session is then valid for `timeout_ms`, counted from " \
      "when this request was sent.") \
    M(SESSION_CLOSE, "session.close", NAME, V(id, u), , \
      "{zxid}", \
      "Closes an attached session and deletes its ephemeral nodes. Up to 1000 nodes are deleted" \
      " in the same transaction and the rest in later ones. The response is sent when all of " \
      "them are deleted.") \
    M(SESSION_ACK, "session.ack", NAME, V(id, u) V(through, u) V(except, n), , \
      "{zxid}", \
      "Acknowledges the results of an attached session up to the sequence number `through`. " \
      "`except` lists up to 8192 sequence numbers to skip, in ascending order. Use this method " \
      "after a large result, and when a waiting call keeps `ack` from advancing.") \
    M(GRANT_WATCH, "grant.watch", NAME, V(session, u) V(path, p) V(token, u), , \
      "{held}", \
      "Returns whether a grant is still held: the node exists, its czxid equals the " \
      "token, and it belongs to the attached session. The call also subscribes the " \
      "connection to the notification ephemeral_deleted for all nodes of that session. " \
      "It needs no permission on the node.") \
    M(CREATE, "create", NODES, V(path, p) V(data, d), WRITES V(ephemeral, b) V(sequential, b) V(parents, b) V(container, b) V(ttl_ms, u) V(linger_ms, u), \
      "{path, zxid, stat}", \
      "Creates a node and returns its final path. An `ephemeral` node is deleted when its " \
      "session ends. If the session expires, an empty node without an owner reserves the " \
      "path for `linger_ms` milliseconds (60000 at most). A `container` is deleted in the same " \
      "transaction as its last child. A node with `ttl_ms` is deleted when it has no children and was not changed " \
      "or touched for that long.") \
    M(SET, "set", NODES, V(path, p) V(data, d), WRITES V(version, i), \
      "{zxid, stat}", \
      "Replaces a node's data.") \
    M(DELETE, "delete", NODES, V(path, p), WRITES V(version, i), \
      "{zxid}", \
      "Deletes a node that has no children.") \
    M(TOUCH, "touch", NODES, V(path, p), WRITES, \
      "{zxid, stat}", \
      "Restarts a node's TTL. Only its mtime changes, and no watch fires.") \
    M(DELETE_TREE, "delete_tree", NODES, V(path, p), WRITES V(partly, b), \
      "{zxid, deleted, more}", \
      "Deletes a subtree of up to 10000 nodes. A larger subtree fails with too_large. With " \
      "`partly`, the server deletes as many nodes as fit in one transaction, leaves first, and " \
      "sets `more` if the request must be repeated.") \
    M(COPY, "copy", NODES, V(path, p) V(to, p), WRITES, \
      "{zxid, copied}", \
      "Copies a subtree of up to 10000 nodes to a path that does not exist. Ephemeral nodes are" \
      " skipped, and sequence counters and ZooKeeper ACLs are preserved.") \
    M(QUOTA_SET, "quota.set", NODES, V(path, p), WRITES V(nodes, u) V(bytes, u), \
      "{zxid}", \
      "Limits the number of nodes in a subtree and the total bytes of their data. A limit that " \
      "is omitted or 0 does not apply. Omitting both removes the quota.") \
    M(QUOTA_LIST, "quota.list", NODES, , READS, \
      "{quotas: [{path, nodes, bytes, nodes_used, bytes_used}], nodes, bytes, zxid}", \
      "Returns all quotas with their usage. The top-level `nodes` and `bytes` describe the " \
      "whole tree.") \
    M(MULTI, "multi", NODES, V(ops, o), WRITES, \
      "{zxid, results: [{kind, path, stat, data, deleted, copied}]}", \
      "Applies all of the ops or none. An op is one of these arrays: [\"create\", path, data, " \
      "{options of create}], [\"set\", path, data, version], [\"delete\", path, version], " \
      "[\"check\", path, version], [\"absent\", path], [\"guard\", path, token], [\"alive\", " \
      "session], [\"get\", path], [\"stat\", path], [\"touch\", path], [\"delete_tree\", path]," \
      " [\"copy\", path, to], [\"sequence\", path, next], [\"acl\", path], " \
      "[\"restore\", path, {version, aversion, ctime, mtime, sequence, acl}]. " \
      "Trailing elements may be omitted. " \
      "`acl` works like `get`, but returns the node's ZooKeeper ACL in Jute encoding, or nil if " \
      "the node is open to all. `restore` overwrites all six fields of a node and returns a " \
      "`stat`. An omitted number becomes 0, and an omitted ACL becomes open. `restore` fires no " \
      "watch and needs format level 3. `acl` and `restore` need `admin` on the node. " \
      "`sequence` raises the number of the node's next sequential child; it needs `create` on " \
      "the node and format level 3. `get` and `stat` see the " \
      "effects of the ops before them. `stat` returns nil for a missing node.") \
    M(GET, "get", NODES, V(path, p), READS, \
      "{data, stat, zxid}", \
      "Returns a node's data and stat. `consistency` selects the consistency level. `strong`, " \
      "the default, is linearizable. `session` includes every change up to the zxid `at_least`," \
      " so a client that passes the newest zxid it has seen reads its own writes on any server." \
      " `bounded` returns data that is at most `max_lag_ms` old, or fails with stale. `any` " \
      "returns the server's local data immediately, even without a quorum; `age_ms` in the " \
      "result is how long the server has been without a leader.") \
    M(STAT, "stat", NODES, V(path, p), READS, \
      "{stat, zxid}", \
      "Returns a node's stat.") \
    M(CHILDREN, "children", NODES, V(path, p), READS V(after, s) V(limit, u), \
      "{children: [name], more, stat, zxid}", \
      "Returns one page of child names in byte order. `after` is the last name of the previous " \
      "page.") \
    M(TREE, "tree", NODES, V(path, p), READS V(after, p) V(limit, u) V(depth, u) V(data, b), \
      "{nodes: [{path, stat, data}], more, zxid}", \
      "Returns one page of a subtree, with parents before their children and children in byte " \
      "order. `after` is the last path of the previous page. `depth` limits the number of " \
      "levels, `data` includes the nodes' data, and `limit` is at most 1000. If a node's " \
      "sequence counter exceeds 31 bits, the field `sequence` contains the counter. `partial` is " \
      "true if the page omits nodes that the user may not read. `partial_data` is true if any " \
      "omitted node is outside /tidelock.") \
    M(WATCH, "watch", NODES, V(path, p) V(watch, u), V(data, b) V(children, b) V(once, b) V(since, u) V(value, b) V(consistency, s) V(recursive, b) V(snapshot, b), \
      "{zxid, stat}", \
      "Sets a watch. The client chooses a number that identifies it. See Watches.") \
    M(WATCH_MANY, "watch.many", NODES, V(watches, w), V(since, u), \
      "{zxid, refused: [[watch, code]]}", \
      "Sets several watches in one request. Each is [watch, path, {data, children, recursive, " \
      "once, value}], and the options may be omitted. The result lists the watches that were " \
      "rejected. All others are set.") \
    M(UNWATCH, "unwatch", NAME, V(watch, u), , \
      "nil", \
      "Removes a watch. The server sends no events for the watch after the response. The " \
      "request succeeds even if the watch does not exist.") \
    M(MIRROR_ENABLE, "mirror.enable", ADMIN, V(path, p), WRITES V(lease_ms, u), \
      "{zxid}", \
      "Enables linearizable mirrors for a subtree, which need not exist, or changes its lease. " \
      "`lease_ms` is 100 to 10000, and 1000 by default. At most 64 subtrees can be enabled, and " \
      "not `/` or a path in /tidelock or /zookeeper. It needs format level 3.") \
    M(MIRROR_DISABLE, "mirror.disable", ADMIN, V(path, p), WRITES, \
      "{zxid}", \
      "Reverts mirror.enable for this path. It fails with no_node if the path is not enabled.") \
    M(MIRROR_LIST, "mirror.list", NODES, , READS, \
      "{subtrees: [{path, lease_ms}], zxid}", \
      "Lists the subtrees with linearizable mirrors that the user may read.") \
    M(MIRROR_LEASE, "mirror.lease", NODES, V(watch, u), , \
      "{lease_ms, retry_ms, sees_all, zxid}", \
      "Requests a lease on the subtree of a recursive watch. See Mirror leases.") \
    M(MIRROR_RELEASE, "mirror.release", NAME, V(watch, u) V(number, u), , \
      "nil", \
      "Acknowledges a `recall` notification. It never waits for earlier requests, and also " \
      "succeeds if there is no such recall.") \
    M(CALL, "call", NODES, V(function, s) V(args, v), WRITES V(timeout_ms, u), \
      "{value, zxid}", \
      "Runs a recipe function, such as \"lock.acquire\", as one transaction. The call may wait," \
      " for at most `timeout_ms`.") \
    M(QUERY, "query", NODES, V(function, s) V(args, v), READS V(explain, b), \
      "{value, zxid}", \
      "Runs a recipe function read-only on this server, with the consistency levels of `get`. " \
      "It needs no session and is not logged. An attempt to write or wait fails with read_only." \
      " With `explain`, the server reports what a call would do without applying it: " \
      "{explained: {value, or error and message; waits, within_ms, waits_for: [path], steps: " \
      "[[place, function, path, fuel]], lines: [[place, times, fuel, ns]], writes: [[kind, " \
      "path, bytes]], wakes: [function], fuel}, zxid}.") \
    M(CALL_CANCEL, "call.cancel", NAME, V(session, u) V(seq, u), , \
      "{zxid}", \
      "Cancels a waiting call of an attached session. The call fails with cancelled, or returns" \
      " its result if it finished first.") \
    M(STATUS, "status", NAME, , , \
      "{node, cluster, role, leader, round, chosen, applied, zxid, digest, lease_ms, zone, lead_priority, disk_us, boot, version, members, shipped, level, level_newest, ...}", \
      "Returns this server's status. `shipped` lists the built-in recipes. `members` is [{id, " \
      "kind, peer, client, chosen}]. `has_users` is true if users or rules exist, " \
      "and `has_migrations` if a recipe migration may be running. " \
      "`backup_time_ms` is the time of the latest scheduled backup, or 0. `archive_error`, " \
      "`archive_gap` and `archive_delay_ms` describe this server's archive.") \
    M(CLIENT_NAME, "client.name", NAME, V(name, s), , \
      "nil", \
      "Sets the name of this client in lists and logs. The name has at most 63 printable " \
      "characters and is usually program@host:pid.") \
    M(CLIENT_LIST, "client.list", MONITOR, , V(after, u), \
      "{node, clients: [{number, name, address, user, key, wire, connected_ms, requests, pending, work, sent_bytes, unread_bytes, watches}], next}", \
      "Lists this server's connections. `requests`, `work` and `sent_bytes` are totals since " \
      "the connection opened; `work` is roughly microseconds of server time. If the result has " \
      "`next`, pass it as `after` to get the next page.") \
    M(SESSION_LIST, "session.list", MONITOR, , V(after, u) V(all, b) V(optional, b), \
      "{node, sessions: [{id, name, address, user, key}], next}", \
      "Lists the sessions that are attached to this server, with their clients and users. If the " \
      "result has `next`, pass it as `after` to get the next page. With `all`, it lists every " \
      "session of the cluster, attached or not, as {id, user, key}. With `optional`, a denied " \
      "request is not recorded in user.refused or in the audit log.") \
    M(SESSION_END, "session.end", ADMIN, V(id, u), , \
      "{zxid}", \
      "Closes a session, which may belong to another client. Its ephemeral nodes are " \
      "deleted, and its locks become free after their lock delay.") \
    M(TOP, "top", MONITOR, , , \
      "{node, within_ms, paths: [{path, requests}]}", \
      "Returns the paths that this server's clients requested most in the last completed " \
      "10-second interval, grouped by their first three components. The counts are " \
      "estimated from every sixteenth request.") \
    M(SLOW, "slow", MONITOR, , , \
      "{node, requests: [{method, about, name, user, address, ago_ms, took_us, queued_us, disk_us, leader_changes, stalls, call, result}]}", \
      "Returns this server's slowest requests of the last ten minutes. `queued_us` is the time " \
      "before the request started, and `disk_us` is the log's sync time. `leader_changes` and " \
      "`stalls` count events during the request. `call` marks a recipe call, which may have " \
      "waited for other clients.") \
    M(RECIPE_STATS, "recipe.stats", NAME, , , \
      "{functions: [{name, calls, runs, waits, errors, over_budget, fuel, fuel_max, time_us, rests, rests_until_ms, last_error}], skipped_triggers: [{recipe, function, owner}]}", \
      "Returns statistics for each recipe function since this server started. `rests_until_ms` " \
      "is the UTC time until which the function is throttled for exceeding its budget. " \
      "`last_error` is set for triggers and timers. Without `monitor` or `admin`, a user gets " \
      "only the functions that it may call, and only the errors of its own recipes. " \
      "`skipped_triggers` lists the triggers whose owner may not read and write their path.") \
    M(RECIPE_WAITING, "recipe.waiting", OWNER, , , \
      "{calls: [{function, args, session, seq, since_ms, version, replaced, paths: [path]}]}", \
      "Lists the waiting calls. Only the leader has waiting calls. `since_ms` is the UTC " \
      "time at which the call started to wait on this leader. `version` is the zxid of " \
      "the recipe source that the call runs, or 0 for a built-in recipe. A recipe owner " \
      "sees only the calls of its own recipes.") \
    M(RECIPE_LOG, "recipe.log", OWNER, , , \
      "{runs: [{function, time_ms, zxid, session, seq, fuel, args, said: [text], error, message, stack}]}", \
      "Returns this server's most recent recipe runs that called tx:log() or failed. " \
      "`args` is nil if the arguments are long. For a trigger, `path` replaces `args`. A " \
      "recipe owner sees only the runs of its own recipes.") \
    M(TRANSFER, "transfer", ADMIN, , V(node, u), \
      "{leader}", \
      "Transfers leadership to the server `node`, or by default to any server that is up to " \
      "date. It must be sent to the leader. It returns when another server leads, or fails with" \
      " timeout.") \
    M(MEMBER_LIST, "member.list", NAME, , V(consistency, s), \
      "{number, members: [{id, kind, incarnation, peer, client}], zxid}", \
      "Returns the current membership. `kind` is voter, learner, or joining (a learner that " \
      "becomes a voter once it has caught up). An `incarnation` of 0 means that the ID is " \
      "reserved for a server that has not joined yet.") \
    M(MEMBER_ADD, "member.add", ADMIN, V(peer, s), V(client, s) V(id, u) V(learner, b) V(number, u), \
      "{id, number, members, zxid}", \
      "Reserves an ID for the server that will join with this peer address. In every membership" \
      " change, `number` identifies the member list that the caller has seen. If the list has" \
      " changed, the request fails with bad_version, so a repeated request is not applied " \
      "twice.") \
    M(MEMBER_PROMOTE, "member.promote", ADMIN, V(id, u), V(number, u), \
      "{id, number, members, zxid}", \
      "Makes a learner a voter once it has caught up.") \
    M(MEMBER_DEMOTE, "member.demote", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Makes a voter a learner.") \
    M(MEMBER_REMOVE, "member.remove", ADMIN, V(id, u), V(number, u) V(incarnation, u), \
      "{id, number, members, zxid}", \
      "Removes a server from the cluster. A repeated request fails with no_member.") \
    M(MEMBER_JOIN, "member.join", SERVER, V(peer, s) V(client, s) V(incarnation, u), V(learner, b) V(number, u) V(level, u), \
      "{id, number, members, zxid, cluster, founding}", \
      "Sent by a server with an empty data directory (tidelockd --join) to join the cluster. " \
      "`level` is the newest format level that it supports.") \
    M(UPGRADE, "upgrade", ADMIN, V(level, u), , \
      "{zxid}", \
      "Sets the cluster's format level. Raising it fails with not_all_ready unless every " \
      "server supports the new level. It can be lowered only from 2 to 1.") \
    M(USER_ADD, "user.add", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(admin, b) V(note, s) V(cert, s) V(ttl_ms, u), \
      "{name, number, key, cluster, ca, zxid}", \
      "Creates a key for a user, and creates the user if needed. The key is returned once and " \
      "never stored; repeating the request with the same seq returns a new key with the same " \
      "number. The result also has the cluster's name and, in `ca`, its CA certificate in PEM. " \
      "To authenticate the user by certificate instead of by key, set `cert` to a URI or DNS " \
      "name in that certificate. `admin` " \
      "grants every permission. The key expires after `ttl_ms`.") \
    M(USER_REMOVE, "user.remove", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(key, u), \
      "{zxid}", \
      "Removes a user with all of its keys, or only the key with the number `key`. The keys are" \
      " invalid from the returned zxid on, and their connections are closed.") \
    M(USER_LIST, "user.list", ADMIN, , READS V(user, s), \
      "{users: [{name, problem, rules: [text], keys: [{number, created_ms, until_ms, note, cert}]}], zxid}", \
      "Lists all users, or one user, with their rules and keys. It never returns a " \
      "secret. `until_ms` is the UTC time at which a key expires. `problem` is present " \
      "if the user's stored rules are no longer valid.") \
    M(USER_ALLOW, "user.allow", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds a rule, such as \"read,write /apps/web\", \"lock /locks/web\" or \"read /apps " \
      "only\". With `remove`, it removes the rule. If another client changed the user's rules " \
      "at the same time, it fails with bad_version and can be retried.") \
    M(USER_DENY, "user.deny", NODES, V(name, s) V(rule, s), WRITES V(remove, b), \
      "{zxid}", \
      "Adds or removes a deny rule, with the same arguments as user.allow. A deny rule " \
      "overrides every allow rule.") \
    M(USER_CAN, "user.can", NAME, V(name, s) V(right, s) V(path, p), READS, \
      "{can, exists, rule, needs, zxid}", \
      "Returns whether a user has a permission on a path, or may call a recipe there. " \
      "`rule` is the rule that allows or denies the operation, or nil. `needs` is the " \
      "rule that would have to be added, or nil. Administrators may check any user, and " \
      "other users only themselves. `exists` is false for an unknown user.") \
    M(USER_REFUSED, "user.refused", MONITOR, , V(user, s), \
      "{node, refused: [{time_ms, user, key, do, path, count, needs}]}", \
      "Lists the requests that this server has denied since it started, newest first, including" \
      " those that it would deny with access = closed. Each server has its own list. `needs` is" \
      " the rule that would allow the request. If a deny rule blocks it, `needs` is empty and " \
      "`deny_rule` is true.") \
    M(CERTIFICATES, "certificates", NAME, , , \
      "{node, members, certificate, ca}", \
      "Returns this server's certificate and the CA certificates that it trusts, in PEM. Both " \
      "are nil if the server does not use TLS. `members` is the number of members of the " \
      "cluster.") \
    M(BACKUP_READ, "backup.read", BACKUP, , V(slot, u) V(after, s), \
      "{slot, nodes, head} or {cells, more}", \
      "Reads this server's state for `tidelock backup save`. The first request has no `slot`; " \
      "it pins a snapshot and returns the snapshot's slot. Each later request passes that slot," \
      " with the last key of the previous chunk as `after`, and returns one chunk. It fails " \
      "with busy while another backup or a snapshot transfer runs, and with stale if the backup" \
      " must start again. docs/internals/formats.md describes `head` and `cells`.")
/* clang-format on */

enum method {
    METHOD_NONE = 0,
#define M(id, name, needs, arguments, options, result, text) METHOD_##id,
    METHODS(M)
#undef M
        METHOD_COUNT
};

#endif
