/* The protocol document, from the same tables that the server obeys. */
#include <stdio.h>

#include "core/rpc/rpc.h"
#include "core/rpc/spec.h"

static const struct {
    const char *result, *text;
} texts[METHOD_COUNT] = {
#define M(id, name, needs, arguments, options, result, text) [METHOD_##id] = { result, text },
    METHODS(M)
#undef M
};

static const char introduction[] =
    "# Protocol reference\n"
    "\n"
    "This document is the output of `tidelockd --print-protocol`. Its lists of methods,\n"
    "limits and errors are generated from the server's source code.\n"
    "\n"
    "## Messages\n"
    "\n"
    "Clients and servers exchange\n"
    "[MessagePack-RPC](https://github.com/msgpack-rpc/msgpack-rpc) messages over TCP.\n"
    "Messages follow each other directly, without additional framing.\n"
    "\n"
    "| Message | Format |\n"
    "|---|---|\n"
    "| request | `[0, msgid, method, params]` |\n"
    "| response | `[1, msgid, error, result]` |\n"
    "| notification | `[2, method, params]` |\n"
    "\n"
    "`msgid` is a 32-bit unsigned integer that the server copies into the response. A\n"
    "client may send requests without waiting for earlier responses, and responses may\n"
    "arrive in any order.\n"
    "\n"
    "`params` is an array that contains the method's arguments in order, optionally followed\n"
    "by one map of options. Every argument is required, except the argument `proto` of\n"
    "`hello`. Every option is optional.\n"
    "\n"
    "Text may be encoded as MessagePack str or bin. An integer may also be encoded as a float\n"
    "that has no fractional part. An unknown method, an unknown option or a value of the\n"
    "wrong type produces an error response. The server ignores notifications from clients.\n"
    "\n"
    "The first request on a connection must be `hello`:\n"
    "\n"
    "    [0, 1, \"hello\", []]\n"
    "    [1, 1, nil, {\"proto\": 2, \"node\": 1, \"leader\": 3, \"members\": [...], ...}]\n"
    "\n"
    "Generic MessagePack-RPC libraries can connect to Tidelock. Examples are pynvim for\n"
    "Python, and the npm packages msgpack5rpc and neovim. A minimal client that uses only a\n"
    "MessagePack library takes about a page of code.\n"
    "\n"
    "If the server receives bytes that are not a valid message, it sends the reason and\n"
    "closes the connection. The reason arrives as an error response, or as the notification\n"
    "`[2, \"closing\", [text]]`.\n"
    "\n"
    "If a request fails, the response's result is nil and its error is the map `{code: int,\n"
    "name: str, message: str, details}`. `details` is nil or a map with these fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `zxid` | The ID of the transaction that recorded the request's failure. |\n"
    "| `index` | For the method `multi`: the zero-based index of the operation that failed. The value -1 means that the request's `guard` option failed, rather than one of the operations. |\n"
    "| `value` | For the methods `call` and `query`: the error details that the recipe provided, if any. |\n"
    "| `retry_ms` | For the error `busy`: how many milliseconds to wait before retrying. |\n"
    "| `persistent` | For the errors `busy` and `disk_full`: true if every server would reject the request. The error then persists until the exhausted resource is freed. |\n"
    "| `min`, `max` | For the error `bad_protocol`: the lowest and highest protocol versions that the server supports. |\n"
    "\n"
    "A node's metadata, called its `stat`, is a map with these fields:";

static const char introduction_end[] =
    "\n"
    "The [data model](../concepts/data-model.md) explains each of these fields.\n"
    "\n"
    "A `zxid` is the ID of a transaction. Later transactions have higher IDs.\n"
    "\n"
    "The server accepts node data as str, bin or nil, and returns it as bin or nil.\n"
    "\n"
    "A write that has the options `session` and `seq` is applied exactly once, even if the\n"
    "client sends it several times or to different servers. `seq` is a sequence number: the\n"
    "client numbers the session's writes 1, 2, 3 and so on. A repeated write returns the\n"
    "original result.\n"
    "\n"
    "Two kinds of error affect the numbering:\n"
    "\n"
    "- After a temporary error (`busy` or `no_quorum`), the client must send the write again\n"
    "  with the same `seq`.\n"
    "- After a malformed write (for example, the error `bad_option`), the next write may use\n"
    "  either the same `seq` or the next number.\n"
    "\n"
    "The servers keep each write's result until the client acknowledges it. To acknowledge\n"
    "all results up to a sequence number, pass that number as the option `ack` of a later\n"
    "write.\n"
    "\n"
    "The option `guard` makes a write succeed only while a lock or other grant is held. Its\n"
    "value is a list of `[path, token]` pairs. `path` is the node that represents the grant,\n"
    "and `token` is the fencing token that the client received with the grant. Each node\n"
    "must still exist, and its `czxid` (the ID of the transaction that created it) must\n"
    "equal the token.\n"
    "\n"
    "The option `alive` makes a write succeed only while a session is open. Its value is the\n"
    "ID of that session, which may belong to another client. If the session has expired or\n"
    "was closed, the write fails with `guard_failed`.\n"
    "\n"
    "The option `abandon` is described in\n"
    "[Abandoning a rejected write](#abandoning-a-rejected-write).\n";

static const char watches[] =
    "\n"
    "## Watches\n"
    "\n"
    "A watch reports changes at one path, whether or not a node exists there. It lasts until\n"
    "the client calls `unwatch` or the connection closes. The client identifies each watch\n"
    "by a number, which must be unique on the connection.\n"
    "\n"
    "| Option | Effect |\n"
    "|---|---|\n"
    "| `data` | Report changes to the node itself. Default: true. |\n"
    "| `children` | Report changes to the node's list of children. |\n"
    "| `recursive` | Report changes to the node and all its descendants. Cannot be combined with `children`. |\n"
    "| `once` | Remove the watch after its first event. |\n"
    "| `value` | Include the node's data in events. |\n"
    "\n"
    "Events from the same transaction arrive together, in one notification per connection:\n"
    "\n"
    "    [2, \"events\", [zxid, [[watch, kind, path, data], ...]]]\n"
    "\n"
    "Each event has these elements:\n"
    "\n"
    "- `watch` is the number of the watch. If the event matches several watches, it is an\n"
    "  array of their numbers.\n"
    "- `kind` is `created`, `changed`, `deleted` or `children`. The kind `children` means\n"
    "  that a child was created or deleted.\n"
    "- `path` is the path of the node.\n"
    "- `data` is the node's data at the end of the transaction. It is included in `created`\n"
    "  and `changed` events if the watch has the option `value`.\n"
    "\n"
    "Notifications arrive in zxid order. A client always receives the event for a change\n"
    "before it can see that change in a response on the same connection. When a response\n"
    "with a zxid arrives, all events up to that zxid have already arrived.\n"
    "\n"
    "The response to `watch` contains the zxid at which the watch starts. The watch reports\n"
    "all later changes. The response also contains the node's stat at that starting point,\n"
    "or nil if the node does not exist.\n"
    "\n"
    "To resume a watch, set the option `since` to the last zxid for which the client has\n"
    "received all events. The server sends each missed event once, and then sends the\n"
    "response. A watch with the option `once` ends after its first event, even if that is\n"
    "one of the missed events.\n"
    "\n"
    "If the server no longer has the missed events, the request fails with `lagged`. In that\n"
    "case, register the watch without `since`, and then read the data again.\n"
    "\n"
    "The method `watch.many` registers many watches and returns a single response. An error\n"
    "response means that the request failed for all of the watches.\n"
    "\n"
    "A slow client gets its events from the log, and its responses wait behind them. If the\n"
    "log no longer has the events, or if the client loses ground for 5 seconds and a request\n"
    "is waiting, the server cancels the affected watches:\n"
    "\n"
    "    [2, \"lagged\", [zxid, [watch, ...]]]\n"
    "\n"
    "The client has missed no events up to `zxid`. To resume the watches, register them\n"
    "again with the option `since` set to that zxid. This can fail with the error `lagged`.\n"
    "\n"
    "The server also cancels a user's recursive watches when the user's permissions change,\n"
    "which adding or removing another user can also cause.\n"
    "These watches cannot be resumed: an attempt fails with the error `lagged`. Register them\n"
    "again without `since`. The `lagged` notification arrives before any later event,\n"
    "`progress` notification, or response to a read or write.\n"
    "\n"
    "If a connection's watches have had no events for a long time, the server sends:\n"
    "\n"
    "    [2, \"progress\", [zxid]]\n"
    "\n"
    "This notification confirms that the client has received all events up to `zxid`.\n"
    "\n"
    "If a watch has the option `snapshot`, the server sends the node's current state after\n"
    "the response. For a recursive watch, the snapshot also includes the node's descendants.\n"
    "The snapshot arrives in pages:\n"
    "\n"
    "    [2, \"nodes\", [zxid, watch, [[path, mzxid, data], ...], more]]\n"
    "\n"
    "A page can be empty.\n"
    "The server sends the pages as fast as the client reads them. Parents come before their\n"
    "children. `mzxid` is the transaction that last changed the node's data. `data` is\n"
    "present if the watch has the option `value`.\n"
    "\n"
    "The tree can change during the snapshot, so different pages may have different zxids.\n"
    "While pages are still arriving, the watch reports changes only to the part of the tree\n"
    "that the client has already received. Changes to the rest of the tree are included in\n"
    "later pages.\n"
    "\n"
    "In the last page, `more` is false. Apply the pages and events in the order in which\n"
    "they arrive. After the last page, your copy of the watched nodes is exact as of that\n"
    "page's zxid. From then on, the watch reports every change.\n";

static const char moved[] =
    "\n"
    "## Moving a session\n"
    "\n"
    "A session is attached to one connection at a time. When a client attaches the session\n"
    "to a new connection, on any server, the session is detached from its previous\n"
    "connection. The server tries to send this notification on the previous connection, but\n"
    "it may not arrive:\n"
    "\n"
    "    [2, \"moved\", [session]]\n"
    "\n"
    "Further requests for the session on the previous connection fail with `not_attached`.\n";

static const char losses[] =
    "\n"
    "## Lost sessions and grants\n"
    "\n"
    "When a session expires or an administrator ends it, the server sends this notification\n"
    "on the session's connection:\n"
    "\n"
    "    [2, \"session_ended\", [session]]\n"
    "\n"
    "A client can also lose a grant, such as a lock, while its session is still open. To\n"
    "detect this, call `grant.watch`. The server then sends this notification whenever one\n"
    "of the session's ephemeral nodes is deleted while the session is open:\n"
    "\n"
    "    [2, \"ephemeral_deleted\", [session, path, czxid, by_owner]]\n"
    "\n"
    "`by_owner` is true if the session itself deleted the node, for example by releasing a\n"
    "lock.\n"
    "\n"
    "If a client misses these notifications while it is disconnected, the server does not\n"
    "resend them. After reconnecting, check for losses yourself:\n"
    "\n"
    "1. Call `session.attach`. The response shows whether the session has ended.\n"
    "2. Call `grant.watch` again for each of the client's grants.\n"
    "\n"
    "## Abandoning a rejected write\n"
    "\n"
    "A session's writes are applied in the order of their sequence numbers (`seq`). A write\n"
    "that fails with `busy` or `disk_full` can leave a gap in these numbers, which blocks\n"
    "the session's later writes. To give up the write and close the gap, send the write\n"
    "again with the option `abandon`. Then check the response:\n"
    "\n"
    "- A temporary error: send the request again.\n"
    "- The error `cancelled`: the write had no effect and will never be applied.\n"
    "- Any other response: it is too late to abandon the write, because the cluster has\n"
    "  already processed it. The response is the write's result.\n";

static const char leases[] =
    "\n"
    "## Mirror leases\n"
    "\n"
    "A mirror is a client's copy of a subtree, which the client updates through a recursive\n"
    "watch. While the client holds a lease, the subtree cannot change, so the client can\n"
    "serve linearizable reads from its copy. Leases are available only in subtrees that an\n"
    "administrator has enabled with `mirror.enable`.\n"
    "\n"
    "To get a lease, send `mirror.lease` after receiving the last page of the watch's\n"
    "snapshot. The server sends all earlier watch events before the response, so the copy is\n"
    "up to date when the response arrives. The response has these fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `lease_ms` | How long the lease lasts, counted from when the client sent the request. The server has already shortened this time to allow for clocks that drift by up to 2%. The value 0 means that the server did not grant a lease, usually because of a recent write. |\n"
    "| `retry_ms` | If the server did not grant a lease: how long to wait before trying again. |\n"
    "| `sees_all` | True if no permission rules apply to this connection, so no nodes are hidden from the mirror. |\n"
    "\n"
    "The request can fail with these errors:\n"
    "\n"
    "- `config`: the watched path is not in a subtree that was enabled with `mirror.enable`.\n"
    "- `lagged`: the watch does not exist, or the user's permissions have changed since the\n"
    "  watch started.\n"
    "- `too_large`: the connection already holds 1024 leases.\n"
    "\n"
    "Before the subtree changes, the server asks the client to release the lease:\n"
    "\n"
    "    [2, \"recall\", [watch, number]]\n"
    "\n"
    "The client must then do the following:\n"
    "\n"
    "1. Stop serving reads from its copy.\n"
    "2. Send `mirror.release` on the same connection, with the values `watch` and `number`\n"
    "   from the notification.\n"
    "\n"
    "Until the client releases the lease, the server grants no new lease for that watch. The\n"
    "client must handle responses and `recall` notifications in the order in which they\n"
    "arrive.\n"
    "\n"
    "The method `unwatch` also releases the lease. Closing the connection does not release\n"
    "the lease. If a client disconnects while holding a lease, writes to the subtree wait\n"
    "until that lease expires.\n";

static const char members[] =
    "\n"
    "## Members\n"
    "\n"
    "The response to `hello` lists each cluster member and its client address, so a client\n"
    "needs to be configured with only one address. To receive updates, set the option\n"
    "`members` of `hello` to true (default: false). The server then sends the complete list\n"
    "after every change:\n"
    "\n"
    "    [2, \"members\", [[{id, client}, ...]]]\n"
    "\n"
    "The field `client` is the address that the member advertises to clients, as set in its\n"
    "configuration. The address is empty if this server has not received it from the member\n"
    "yet. Ignore wildcard addresses such as `0.0.0.0:7400`.\n";

static const char growth[] =
    "\n"
    "## Compatibility\n"
    "\n"
    "Later versions keep every method, response and notification described here, but may\n"
    "extend them. To remain compatible, a client must tolerate:\n"
    "\n"
    "- unknown fields in maps, and any order of fields;\n"
    "- additional elements at the end of fixed-format arrays, such as events;\n"
    "- unknown notifications, errors, server roles, member kinds and features.\n"
    "\n"
    "Treat an unknown error as a failure, and report its name and message.\n"
    "\n"
    "New kinds of watch events will be opt-in: a client receives them only if it sets a new\n"
    "option. Later versions may add options to a method, but they never add arguments. A\n"
    "server rejects options that it does not support, so that no option is silently ignored.\n"
    "The only exception is `hello`, which ignores unknown options.\n"
    "\n"
    "Some features were added after the first release. The field `features` in the response\n"
    "to `hello` lists those that the server supports:\n"
    "\n"
    "| Feature | Meaning |\n"
    "|---|---|\n"
#define F(name, meaning) "| `" name "` | " meaning " |\n"
    FEATURES(F)
#undef F
    "\n"
    "These compatibility rules also apply to the output of `tidelock -o json`.\n"
    "\n"
    "Paths under `/tidelock` are reserved for the servers. Do not store your own nodes\n"
    "there, because a later version may use any path in that subtree and overwrite or delete\n"
    "your nodes.\n"
    "\n"
    "Every version of Tidelock also supports **protocol 1**. To select it, pass 1 as the\n"
    "argument of `hello`. Protocol 1 uses maps with integer keys, which many MessagePack\n"
    "libraries reject by default. It differs from protocol 2 as follows:\n"
    "\n"
    "- In protocol 1, the field `members` is not an array but a map whose keys are member\n"
    "  IDs. In `hello` and in the `members` notification, each value is a client address. In\n"
    "  `status`, each value is `{kind, peer, client, chosen}`.\n"
    "- If a recipe returns a map with integer keys, protocol 1 keeps them as integers.\n"
    "  Protocol 2 converts them to strings.\n"
    "- Protocol 1 rejects a float where an integer is expected. Protocol 2 accepts a\n"
    "  whole-number float, such as 5.0.\n"
    "- Protocol 1 never converts floats in recipe arguments. Protocol 2 converts a float to\n"
    "  an integer if it is a whole number and at least 2^32, because some languages can send\n"
    "  such large numbers only as floats.\n";

static void put_number_row(struct buf *out, const char *what, unsigned number)
{
    char row[120];

    snprintf(row, sizeof row, "| %s | %u |\n", what, number);
    buf_put_text(out, row);
}

static void put_limits(struct buf *out)
{
    buf_put_text(out, "\n## Limits\n\n| Limit | Value |\n|---|---|\n");
    put_number_row(out, "size of a message, in bytes", RPC_BYTES_MAX);
    put_number_row(out, "size of a message before the `hello` handshake, in bytes",
                   RPC_HELLO_BYTES_MAX);
    put_number_row(out, "nesting depth of arrays and maps", RPC_DEPTH_MAX);
    put_number_row(out, "length of a path, in bytes", PATH_BYTES_MAX);
    put_number_row(out, "operations in one `multi` request", MULTI_OPS_MAX);
    put_number_row(out, "names in one response to `children`", LIST_COUNT_MAX);
    put_number_row(out, "write results that a session has not yet confirmed with `ack`", SESSION_RESULTS_MAX);
    put_number_row(out, "watches per connection", CONN_WATCHES_MAX);
    put_number_row(out, "watches in one `watch.many` request", WATCH_MANY_MAX);
    put_number_row(out, "maximum session timeout, in milliseconds", SESSION_TIMEOUT_MAX_MS);
    put_number_row(out, "minimum session timeout, in milliseconds", SESSION_TIMEOUT_MIN_MS);
}

static void put_values(struct buf *out, const char *title, const struct spec *spec,
                       unsigned from, unsigned to)
{
    if (from == to) return;
    buf_put_text(out, title);
    for (unsigned i = from; i < to; i++) {
        buf_put_text(out, "- `");
        buf_put_bytes_raw(out, spec->at[i].name);
        buf_put_text(out, "`: ");
        buf_put_text(out, spec_type_text(spec->at[i].type));
        buf_put_text(out, "\n");
    }
}

static void put_method(struct buf *out, enum method method)
{
    const struct spec *spec = spec_of(method);

    buf_put_text(out, "\n### ");
    buf_put_text(out, rpc_method_name(method));
    buf_put_text(out, "\n\n");
    buf_put_text(out, texts[method].text);
    buf_put_text(out, "\n");
    put_values(out, "\nArguments:\n\n", spec, 0, spec->arguments_count);
    put_values(out, "\nOptions:\n\n", spec, spec->arguments_count, spec->count);
    buf_put_text(out, "\nResult: `");
    buf_put_text(out, texts[method].result);
    buf_put_text(out, "`\n\nIf access control is enabled, this method requires ");
    buf_put_text(out, rpc_needs_text(spec->needs));
    buf_put_text(out, ".\n");
}

static void put_errors(struct buf *out)
{
    char row[512];

    buf_put_text(out, "\n## Errors\n\n| code | name | meaning |\n|---|---|---|\n");
#define X(id, code, word, text)                                                            \
    snprintf(row, sizeof row, "| %d | `%s` | %s |\n", code, word, text);                   \
    buf_put_text(out, row);
    ERRORS(X)
#undef X
}

void rpc_print_protocol(struct buf *out)
{
    buf_put_text(out, introduction);
#define F(member, name) buf_put_text(out, "\n`" name "`,");
    STAT_FIELDS(F)
#undef F
    out->ptr[out->len - 1] = '.';
    buf_put_text(out, "\n");
    buf_put_text(out, introduction_end);
    buf_put_text(out, watches);
    buf_put_text(out, moved);
    buf_put_text(out, losses);
    buf_put_text(out, leases);
    buf_put_text(out, members);
    buf_put_text(out, growth);
    put_limits(out);
    buf_put_text(out, "\n## Methods\n");
    for (enum method m = METHOD_NONE + 1; m < METHOD_COUNT; m++) put_method(out, m);
    put_errors(out);
}
