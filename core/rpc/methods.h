/* methods.h -- every method of the protocol: its parameters, options and result, in one
 * table. The server checks requests against it, the client library builds requests from it,
 * and docs/protocol.md is printed from it (`tidelockd --print-protocol`).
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
    F("client_name", "clients may say who they are: client.name")                          \
    F("bin_text", "names, paths and other texts may be sent as bin")                       \
    F("hello_options", "hello ignores options that the server does not know")              \
    F("session_ack", "session.ack acknowledges results that follow a waiting call")        \
    F("abandon", "a write with the option abandon uses up its seq without taking effect")  \
    F("grant_watch", "grant.watch reports the deletion of a session's ephemeral nodes")    \
    F("session_ended", "the notification session_ended reports the end of a session")

/* What a method takes where `access = closed`: F(word, meaning). */
#define METHOD_NEEDS(F)                                                                    \
    F(NOTHING, "nothing")                                                                  \
    F(NAME, "a name, whatever its rights")                                                 \
    F(NODES, "rights on the nodes that it touches")                                        \
    F(ADMIN, "the right `admin` on `/`")                                                   \
    F(SERVER, "the certificate of a server of this cluster, or `admin` on `/`")
enum method_needs {
    NEEDS_NONE_SAID = 0,
#define F(word, meaning) NEEDS_##word,
    METHOD_NEEDS(F)
#undef F
};

/* clang-format off */
#define METHODS(M)                                                                            \
    M(HELLO, "hello", NOTHING, V(proto, u), V(cluster, s) V(members, b) V(key, s),                               \
      "{proto, version, cluster, node, leader, members: [{id, client}], features: [name], level, ...}",\
      "Opens a connection; must come first. proto: 2, also when it is left out; or 1, see What may grow. "\
      "cluster, if given, must match. members: tell when they change; see Members. key: one that `tidelock user add` has told, over TLS or "\
      "a Unix socket only; a wrong one is answered, a second later, with bad_key, and ends the connection. Options that the server does "\
      "not know are ignored here, and only here. level: of the formats that the servers store and send each other; from 2 "\
      "on founding and recoveries, too, name this cluster's state: of two with one founding the one with more recoveries "\
      "counts.")                                                                              \
    M(PING, "ping", NOTHING, , , "nil", "Answers at once, without any consensus.")                     \
    M(SESSION_OPEN, "session.open", NAME, , V(timeout_ms, u), "{id, secret, timeout_ms, zxid}",     \
      "Opens a session and attaches it to this connection.")                                  \
    M(SESSION_ATTACH, "session.attach", NAME, V(id, u) V(secret, x), ,                              \
      "{timeout_ms, last, zxid}",                                                             \
      "Attaches a session to this connection and renews it; last is its highest seq resolved.")\
    M(SESSION_RENEW, "session.renew", NAME, V(id, u), , "{timeout_ms, zxid}",                       \
      "Renews an attached session: it lives for timeout_ms from when this was sent.")         \
    M(SESSION_CLOSE, "session.close", NAME, V(id, u), , "{zxid}",                                   \
      "Ends an attached session; its ephemeral nodes are deleted in the same transaction, but of more than 1000 the "\
      "others in further ones; the answer comes when all are gone.")                          \
    M(SESSION_ACK, "session.ack", NAME, V(id, u) V(through, u) V(except, n), , "{zxid}",      \
      "Acknowledges every result of an attached session up to the seq through, except those listed in ascending order "\
      "(8192 at most). Use it when a waiting call keeps ack from advancing, and after a large result.")\
    M(GRANT_WATCH, "grant.watch", NAME, V(session, u) V(path, p) V(token, u), , "{held}",     \
      "Returns whether the node exists, has this token as its czxid and belongs to the attached session. From then on the "\
      "connection receives ephemeral_deleted for every node of that session. It needs no permission on the node.")\
    M(CREATE, "create", NODES, V(path, p) V(data, d),                                                \
      WRITES V(ephemeral, b) V(sequential, b) V(parents, b) V(container, b) V(ttl_ms, u) V(linger_ms, u),\
      "{path, zxid, stat}",                                                                   \
      "Creates a node; path is the name it got. ephemeral: it goes with the session; if that expires, a node "\
      "without data or owner takes its place for linger_ms, up to 60000. container: it goes with its last child, "\
      "in the same transaction. ttl_ms: it goes when it was not changed or touched for so long and has no children.")\
    M(SET, "set", NODES, V(path, p) V(data, d), WRITES V(version, i), "{zxid, stat}",                \
      "Replaces a node's data.")                                                              \
    M(DELETE, "delete", NODES, V(path, p), WRITES V(version, i), "{zxid}",                           \
      "Deletes a node without children.")                                                     \
    M(TOUCH, "touch", NODES, V(path, p), WRITES, "{zxid, stat}",                                     \
      "A node's TTL begins anew; nothing but its mtime changes, and no watch fires.")         \
    M(DELETE_TREE, "delete_tree", NODES, V(path, p), WRITES V(partly, b), "{zxid, deleted, more}",   \
      "Deletes a node and all below it, up to 10000 nodes. A larger one is refused, too_large; with partly as many as "\
      "one transaction takes go, leaves first, and more says that some are left: ask again.") \
    M(COPY, "copy", NODES, V(path, p) V(to, p), WRITES, "{zxid, copied}",                            \
      "Copies a node and all below it, up to 10000 nodes, ephemeral ones left out, to a path where there is no node.")\
    M(QUOTA_SET, "quota.set", NODES, V(path, p), WRITES V(nodes, u) V(bytes, u), "{zxid}",           \
      "Bounds the number of nodes at and below a path, and the bytes of their data; left out or 0: no such bound; "\
      "neither: no quota any more.")                                                          \
    M(QUOTA_LIST, "quota.list", NODES, , READS,                                                      \
      "{quotas: [{path, nodes, bytes, nodes_used, bytes_used}], nodes, bytes, zxid}",         \
      "All quotas and what is used of each; nodes and bytes: of the whole tree.")             \
    M(MULTI, "multi", NODES, V(ops, o), WRITES, "{zxid, results: [{kind, path, stat, data, deleted, copied}]}",\
      "All of the ops or none. An op is an array: [\"create\", path, data, {options of create}], "\
      "[\"set\", path, data, version], [\"delete\", path, version], [\"check\", path, version], "\
      "[\"absent\", path], [\"guard\", path, token], [\"alive\", session], [\"get\", path], [\"stat\", path], "\
      "[\"touch\", path], [\"delete_tree\", path], [\"copy\", path, to]; trailing parts may be left out. "\
      "get and stat tell of the node as of their place among the ops, stat nil: there is none.")\
    M(GET, "get", NODES, V(path, p), READS, "{data, stat, zxid}",                                    \
      "A node's data and stat. consistency: strong, the default; session: with everything up to the zxid at_least, so a "\
      "client that gives the newest zxid it was told reads its own writes and never goes back, on any server; bounded: what "\
      "this server knows, if that is certainly no more than max_lag_ms old, and if that can be made so; else refused, stale; "\
      "any: what it knows, at once, without a majority too: age_ms tells how long it has been without a leader.")\
    M(STAT, "stat", NODES, V(path, p), READS, "{stat, zxid}", "A node's stat.")                      \
    M(CHILDREN, "children", NODES, V(path, p), READS V(after, s) V(limit, u),                        \
      "{children: [name], more, stat, zxid}",                                                 \
      "Names of children in byte order, a page at a time: after is the last name of the page before.")\
    M(TREE, "tree", NODES, V(path, p), READS V(after, p) V(limit, u) V(depth, u) V(data, b),         \
      "{nodes: [{path, stat, data}], more, zxid}",                                            \
      "A node and all below it, parents first and children in byte order, a page at a time: after is the last path of the "\
      "page before. depth: so many levels below it; data: with the nodes' data, too. limit: 1000 at most.")\
    M(WATCH, "watch", NODES, V(path, p) V(watch, u),                                                 \
      V(data, b) V(children, b) V(once, b) V(since, u) V(value, b) V(consistency, s) V(recursive, b) V(snapshot, b),\
      "{zxid, stat}",                                                                         \
      "Arms a watch under a number of the client's choice; see Watches.")                     \
    M(WATCH_MANY, "watch.many", NODES, V(watches, w), V(since, u),                                   \
      "{zxid, refused: [[watch, code]]}",                                                     \
      "Arms many watches in one request: [[watch, path, {data, children, recursive, once, value}]]; "\
      "trailing parts may be left out. Those that are refused are named, the others are armed.")\
    M(UNWATCH, "unwatch", NAME, V(watch, u), , "nil",                                               \
      "Ends a watch; no event of it comes behind the answer. Also when there is none.")       \
    M(CALL, "call", NODES, V(function, s) V(args, v), WRITES V(timeout_ms, u), "{value, zxid}",      \
      "Runs a recipe's function, \"lock.acquire\", as one transaction; may wait, for timeout_ms at most.")\
    M(QUERY, "query", NODES, V(function, s) V(args, v), READS V(explain, b), "{value, zxid}",        \
      "Runs a recipe's function to read only, on this server and at the consistency of a get, outside the log "\
      "and without a session. The first attempt to write or to wait is refused: read_only. explain: tells what a call "\
      "would do, and does nothing: {explained: {value, or error and message; waits, within_ms, waits_for: [path], steps: "\
      "[[place, function, path, fuel]], lines: [[place, times, fuel, ns]], writes: [[kind, path, bytes]], "\
      "wakes: [function], fuel}, zxid}.")                                                     \
    M(CALL_CANCEL, "call.cancel", NAME, V(session, u) V(seq, u), , "{zxid}",                        \
      "Withdraws a waiting call of an attached session; the call itself is answered with cancelled, "\
      "or with its result if that came first.")                                               \
    M(STATUS, "status", NAME, , ,                                                                   \
      "{node, cluster, role, leader, round, chosen, applied, zxid, digest, lease_ms, disk_us, boot, version, members, shipped, level, level_newest, ...}",\
      "What this server knows of itself; shipped names the recipes that are compiled into it; members: "\
      "[{id, kind, peer, client, chosen}].")                                                  \
    M(CLIENT_NAME, "client.name", NAME, V(name, s), , "nil",                                        \
      "How this client is to be called in lists and logs: 63 printable characters, mostly program@host:pid.")\
    M(CLIENT_LIST, "client.list", ADMIN, , V(after, u),                                              \
      "{node, clients: [{number, name, address, wire, connected_ms, requests, pending, work, sent_bytes, unread_bytes, watches}], next}",\
      "The connections of this server. requests, work and sent_bytes count from its beginning; work is near microseconds "\
      "of the server. next: there are more; pass it as after.")                               \
    M(SESSION_LIST, "session.list", ADMIN, , V(after, u) V(all, b), "{node, sessions: [{id, name, address, user}], next}",  \
      "The sessions that are attached at this server, and whose they are. next: as above. With all, every session of the "\
      "cluster instead, attached or not, as {id, user}.")   \
    M(SESSION_END, "session.end", ADMIN, V(id, u), , "{zxid}",                                       \
      "Ends any session: its ephemeral nodes are deleted, and its locks are free after their lock delay.")\
    M(TOP, "top", ADMIN, , , "{node, within_ms, paths: [{path, requests}]}",                         \
      "Which parts of the tree clients of this server asked about, by the first three names of a path, in the last whole "\
      "ten seconds; reckoned from one request in sixteen.")                                   \
    M(SLOW, "slow", ADMIN, , ,                                                                       \
      "{node, requests: [{method, about, name, address, ago_ms, took_us, queued_us, disk_us, leader_changes, stalls, call, result}]}",\
      "What took longest at this server in the last ten minutes. queued_us: of it, before it was begun; leader_changes, "\
      "stalls: meanwhile; disk_us: what the log needed to reach the disk; call: a recipe's, which may have waited for others.")\
    M(RECIPE_STATS, "recipe.stats", NAME, , ,                                                       \
      "{functions: [{name, calls, runs, waits, errors, over_budget, fuel, fuel_max, time_us, rests, rests_until_ms, last_error}]}",\
      "What each recipe function did at this server since it started. rests_until_ms: UTC; it rests until then, "\
      "for it went over its budget too often. last_error: of a function that is bound to a path.")\
    M(RECIPE_WAITING, "recipe.waiting", ADMIN, , ,                                                   \
      "{calls: [{function, args, session, seq, since_ms, version, replaced, paths: [path]}]}",\
      "The calls that wait at this server, which is the leader; at others there are none. since_ms: UTC, since when at "\
      "this leader; version: zxid of the source that the call runs, 0 of a shipped recipe.")  \
    M(RECIPE_LOG, "recipe.log", ADMIN, , ,                                                           \
      "{runs: [{function, time_ms, zxid, session, seq, fuel, args, said: [text], error, message, stack}]}",\
      "The newest runs at this server that called tx:log() or failed. args: nil when long; in their place path, of a "\
      "function that is bound to one.")                                                       \
    M(TRANSFER, "transfer", ADMIN, , V(node, u), "{leader}",                                         \
      "Hands the leadership over to the server node, or to whichever has all that was decided; only the "\
      "leader can. Answered when another server leads, or with timeout when none took over.") \
    M(MEMBER_LIST, "member.list", NAME, , V(consistency, s),                                        \
      "{number, members: [{id, kind, incarnation, peer, client}], zxid}",                     \
      "The configuration in force. kind: voter; joining: learns, and votes once it has caught up; learner. "\
      "incarnation 0: a place is kept for a server that has not joined yet.")                 \
    M(MEMBER_ADD, "member.add", ADMIN, V(peer, s), V(client, s) V(id, u) V(learner, b) V(number, u), \
      "{id, number, members, zxid}",                                                          \
      "Keeps a place for the server that will join with this peer address. number, of all changes: "\
      "that of the configuration to be changed; when another is in force by then, nothing is changed, "\
      "with bad_version. So what is sent twice is not done a second time, late.")             \
    M(MEMBER_PROMOTE, "member.promote", ADMIN, V(id, u), V(number, u), "{id, number, members, zxid}",\
      "Lets a learner vote once it has caught up.")                                           \
    M(MEMBER_DEMOTE, "member.demote", ADMIN, V(id, u), V(number, u) V(incarnation, u), "{id, number, members, zxid}",\
      "Lets a voter learn only.")                                                             \
    M(MEMBER_REMOVE, "member.remove", ADMIN, V(id, u), V(number, u) V(incarnation, u), "{id, number, members, zxid}",\
      "Takes a server out. Asked again it is answered no_member.")                            \
    M(MEMBER_JOIN, "member.join", SERVER, V(peer, s) V(client, s) V(incarnation, u), V(learner, b) V(number, u) V(level, u),\
      "{id, number, members, zxid, cluster, founding}",                                       \
      "Asked by a server without memory (tidelockd --join): its place in the cluster. level: the newest that it speaks.")\
    M(UPGRADE, "upgrade", ADMIN, V(level, u), , "{zxid}",                                            \
      "The level of the formats that the servers store and send each other: one above the level in force, when all of "\
      "them speak it, else not_all_ready; or one below it.")                                  \
    M(USER_ADD, "user.add", ADMIN, V(name, s),                                                       \
      V(session, u) V(seq, u) V(ack, u) V(admin, b) V(note, s) V(cert, s) V(ttl_ms, u),       \
      "{name, number, key, cluster, ca, zxid}",                                                        \
      "A key for a user, who is there from now on; one who is there gets a further key. key is told once, and stored "\
      "nowhere: sent again under its seq, this request gives another one for the same number. ca: PEM, of who has issued "\
      "the servers' certificates, and cluster, their name: what clients need beside the key. cert, in place of a key: "\
      "a URI or DNS name of the user's certificates. admin: may do everything. ttl_ms: the key ends then.")\
    M(USER_REMOVE, "user.remove", ADMIN, V(name, s), V(session, u) V(seq, u) V(ack, u) V(key, u), "{zxid}",\
      "A user with all keys, or one key, by its number: it counts for nothing from that zxid on, and its connections end.")\
    M(USER_LIST, "user.list", ADMIN, , READS V(user, s),                                             \
      "{users: [{name, rules: [text], keys: [{number, created_ms, until_ms, note, cert}]}], zxid}",\
      "All users, or one of them, and their keys; never a secret. until_ms: UTC, when the key ends.")\
    M(USER_ALLOW, "user.allow", NODES, V(name, s) V(rule, s), WRITES V(remove, b), "{zxid}",   \
      "Adds a rule: \"read,write /apps/web\", \"lock /locks/web\", \"read /apps only\". remove: takes it away. Refused with "\
      "bad_version when somebody else changed the user's rules at the same time: ask again.") \
    M(USER_DENY, "user.deny", NODES, V(name, s) V(rule, s), WRITES V(remove, b), "{zxid}",     \
      "The same with a rule that denies, whatever others allow.")                             \
    M(USER_CAN, "user.can", NAME, V(name, s) V(right, s) V(path, p), READS, "{can, rule, needs, zxid}",\
      "Whether a user has a right at a path, or may call a recipe there. rule: which allows or denies it, or nil; needs: the "\
      "rule that it takes, or nil. Administrators may ask about all, others about themselves.")\
    M(USER_REFUSED, "user.refused", ADMIN, , V(user, s),                                             \
      "{node, refused: [{time_ms, user, do, path, count, needs}]}",                           \
      "What this server has refused since it started, newest first, or would have if it were closed: ask all servers. "\
      "needs: the rule that allows it.")                                                      \
    M(BACKUP_READ, "backup.read", ADMIN, , V(slot, u) V(after, s), "{slot, nodes, head} or {cells, more}",\
      "The state of this server, for `tidelock backup save`: first without a slot, which holds all that was applied here "\
      "by then and names the slot; then by that slot a chunk with each answer, after: the last key of the chunk "\
      "before. busy: another one is being read, or a server that lags gets a copy; stale: begin again. docs/formats.md "\
      "has what head and cells are.")
/* clang-format on */

enum method {
    METHOD_NONE = 0,
#define M(id, name, needs, arguments, options, result, text) METHOD_##id,
    METHODS(M)
#undef M
        METHOD_COUNT
};

#endif
