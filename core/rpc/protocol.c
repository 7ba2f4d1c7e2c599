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
    "by one map of options. Every argument is required and every option is optional. Text\n"
    "may be encoded as MessagePack str or bin. An integer may also be encoded as a float\n"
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
    "closes the connection. The reason arrives either in the response to the invalid request\n"
    "or in the notification `[2, \"closing\", [text]]`.\n"
    "\n"
    "If a request fails, the response's result is nil and its error is the map `{code: int,\n"
    "name: str, message: str, details}`. `details` is nil or a map with these fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `zxid` | The transaction in which the request was rejected. |\n"
    "| `index` | For the method `multi`: the zero-based index of the operation that failed. The index is -1 if the request failed because of its option `guard`. |\n"
    "| `value` | For the methods `call` and `query`: the error details that the recipe provided, if any. |\n"
    "| `retry_ms` | For the error `busy`: how many milliseconds to wait before retrying. |\n"
    "| `persistent` | For the errors `busy` and `disk_full`: true if retrying on another server cannot help. The request will fail on every server until the exhausted resource is freed. |\n"
    "| `min`, `max` | For the error `bad_protocol`: the lowest and highest protocol versions that the server supports. |\n"
    "\n"
    "A node's metadata, called its `stat`, is a map with these fields:";

static const char introduction_end[] =
    "\n"
    "The server accepts node data as str, bin or nil, and returns it as bin or nil.\n"
    "\n"
    "A write that has the options `session` and `seq` is applied exactly once, even if the\n"
    "client sends it several times or to different servers. `seq` is a sequence number: the\n"
    "client numbers the session's writes 1, 2, 3 and so on. A repeated write returns the\n"
    "original result.\n"
    "\n"
    "If the server rejects a write as malformed (for example with `bad_option`), the client\n"
    "may either reuse that sequence number or continue with the next one. If a write fails\n"
    "with a temporary error (`busy` or `no_quorum`), the client must send the write again.\n"
    "With the option `ack`, the client confirms that it has received all results up to the\n"
    "given sequence number.\n"
    "\n"
    "The option `guard` makes a write conditional. Its value is a list of `[path, token]`\n"
    "pairs. The write is applied only if each listed node exists and its `czxid` equals the\n"
    "token.\n";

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
    "The server sends all of a transaction's events for a connection in one notification:\n"
    "\n"
    "    [2, \"events\", [zxid, [[watch, kind, path, data], ...]]]\n"
    "\n"
    "If an event matches several watches, `watch` is an array of their numbers. `kind` is\n"
    "`created`, `changed`, `deleted` or `children` (a child was created or deleted). If the\n"
    "watch has the option `value`, the events `created` and `changed` include the data that\n"
    "the node had at the end of the transaction.\n"
    "\n"
    "Notifications arrive in zxid order. On each connection, the event for a change arrives\n"
    "before any response that reflects that change. So when a response contains a zxid, the\n"
    "client has already received all events up to that zxid.\n"
    "\n"
    "The response to `watch` contains a zxid, and the watch reports the changes after that\n"
    "zxid. The response also contains the node's stat at that zxid, or nil if the node does\n"
    "not exist.\n"
    "\n"
    "To resume a watch, set the option `since` to the last zxid for which the client has\n"
    "received all events. The server sends each missed event once, and then sends the\n"
    "response. If the watch has the option `once` and a missed event fires it, the watch is\n"
    "not registered. If the server no longer has the missed events, the request fails with\n"
    "`lagged`. In that case, register the watch without `since`, and then read the data\n"
    "again.\n"
    "\n"
    "The method `watch.many` registers many watches and returns a single response. If that\n"
    "response is an error, the error applies to every watch in the request.\n"
    "\n"
    "If a client leaves too many events unread, the server removes watches from the\n"
    "connection and lists them in this notification:\n"
    "\n"
    "    [2, \"lagged\", [zxid, [watch, ...]]]\n"
    "\n"
    "The server has sent all events up to `zxid`. The client can therefore resume these\n"
    "watches by passing that zxid as `since`.\n"
    "\n"
    "When a user's permissions change, the server removes that user's recursive watches and\n"
    "sends the `lagged` notification. This notification arrives before any later event,\n"
    "`progress` notification, or response to a read or write. These watches cannot be\n"
    "resumed: a request with `since` fails with the error `lagged`.\n"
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
    "The server sends the pages as fast as the client reads them. Parents come before their\n"
    "children. `mzxid` is the transaction that last changed the node's data. `data` is\n"
    "present if the watch has the option `value`.\n"
    "\n"
    "The tree can change during the snapshot, so different pages may have different zxids.\n"
    "Until the snapshot is complete, the watch reports changes only for the part of the tree\n"
    "that earlier pages have covered. The field `more` is false in the last page. A client\n"
    "that has applied all pages and events then has an exact copy of the watched nodes at\n"
    "the zxid of that page. From then on, the watch reports all changes of each transaction.\n";

static const char moved[] =
    "\n"
    "## Moving a session\n"
    "\n"
    "A session is attached to one connection at a time. When a client attaches the session\n"
    "to a new connection, on any server, the session is detached from its previous\n"
    "connection. The previous connection receives this notification, although delivery is\n"
    "not guaranteed:\n"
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
    "detect this, call `grant.watch`. The server then sends this notification whenever an\n"
    "ephemeral node of the open session is deleted:\n"
    "\n"
    "    [2, \"ephemeral_deleted\", [session, path, czxid, by_owner]]\n"
    "\n"
    "`by_owner` is true if the session itself deleted the node, for example by releasing a\n"
    "lock.\n"
    "\n"
    "The server does not resend `session_ended` or `ephemeral_deleted` after a reconnect.\n"
    "Instead, the response to `session.attach` shows whether the session has ended. After\n"
    "attaching the session, call `grant.watch` again for each grant that the client holds.\n"
    "\n"
    "## Abandoning a rejected write\n"
    "\n"
    "If a write fails with `busy` or `disk_full`, its sequence number (`seq`) may remain\n"
    "unused and block the session's later writes. To give up on the failed write, send it\n"
    "again with the option `abandon`. Repeat that request until the response is not a\n"
    "temporary error.\n"
    "\n"
    "The error `cancelled` means that the write had no effect and will never be applied. A\n"
    "leader older than version 0.3.0 returns `guard_failed` instead of `cancelled`. Any\n"
    "other response means that an earlier attempt was already processed, and the response is\n"
    "the result of that attempt.\n";

static const char leases[] =
    "\n"
    "## Mirror leases\n"
    "\n"
    "A mirror is a client's copy of a subtree, which the client updates through a recursive\n"
    "watch. While the client holds a lease, the subtree cannot change, so the client can\n"
    "serve linearizable reads from its copy. The watched path must be inside a subtree for\n"
    "which `mirror.enable` was called.\n"
    "\n"
    "To get a lease, send `mirror.lease` after receiving the last page of the watch's\n"
    "snapshot. This request is a linearizable read, so all earlier events arrive before its\n"
    "response. The response has these fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `lease_ms` | How long the lease lasts, counted from when the client sent the request. The server has already subtracted a margin for 2% of clock drift. The value 0 means that the server did not grant a lease, usually because of a recent write. |\n"
    "| `retry_ms` | How long to wait before the next request, if the server did not grant a lease. |\n"
    "| `sees_all` | True if no permission rules restrict the connection. |\n"
    "\n"
    "The request can fail with these errors:\n"
    "\n"
    "- `config`: linearizable mirrors are not enabled for any subtree that contains the\n"
    "  watched path.\n"
    "- `lagged`: the watch is not registered, or the user's permissions have changed since\n"
    "  the watch was registered.\n"
    "- `too_large`: the connection already holds 1024 leases.\n"
    "\n"
    "Before the subtree changes, the server asks the client to release the lease:\n"
    "\n"
    "    [2, \"recall\", [watch, number]]\n"
    "\n"
    "The client must stop using the lease, and then send `mirror.release` on the same\n"
    "connection, with the values `watch` and `number` from the notification. The server\n"
    "grants no new lease for the watch until it receives that request. The client must\n"
    "handle responses and `recall` notifications in the order in which they arrive.\n"
    "\n"
    "The method `unwatch` also releases the lease. Closing the connection does not release\n"
    "it, so the next write to the subtree has to wait until the lease expires.\n";

static const char members[] =
    "\n"
    "## Members\n"
    "\n"
    "The response to `hello` lists each cluster member and its client address, so a client\n"
    "needs to be configured with only one address. If the client sets the option `members`\n"
    "in `hello` (default: false), the server sends the complete list again whenever the list\n"
    "changes:\n"
    "\n"
    "    [2, \"members\", [[{id, client}, ...]]]\n"
    "\n"
    "Each address is the value that the member was configured to advertise. The address is\n"
    "empty if this server has not received it from the member yet. Ignore wildcard addresses\n"
    "such as `0.0.0.0:7400`.\n";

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
    "If a later version adds a kind of event, a watch receives such events only if the\n"
    "client requests them with a new option. Later versions may add options to a method, but\n"
    "they never add arguments. A server rejects options that it does not support, so that no\n"
    "option is silently ignored. The only exception is `hello`, which ignores unknown\n"
    "options.\n"
    "\n"
    "In the response to `hello`, the field `features` lists the server's capabilities that\n"
    "were added after the first release:\n"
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
    "- The field `members` is a map instead of an array. In the response to `hello` and in\n"
    "  the `members` notification, the map is `{id: client address}`. In the response to\n"
    "  `status`, the map is `{id: {kind, peer, client, chosen}}`.\n"
    "- Maps returned by recipes keep their integer keys. Protocol 2 converts these keys to\n"
    "  strings.\n"
    "- Protocol 1 never treats a float as an integer. Protocol 2 accepts a whole-number\n"
    "  float wherever an integer is expected. In recipe arguments, protocol 2 converts such\n"
    "  a float to an integer only if it is 2^32 or more. The reason is that some languages\n"
    "  can encode such large integers only as floats.\n";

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
    put_number_row(out, "unacknowledged results per session", SESSION_RESULTS_MAX);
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
