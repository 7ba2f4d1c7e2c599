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
    "This document is the output of `tidelockd --print-protocol`. The methods, limits and\n"
    "errors come from the tables that the server uses.\n"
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
    "`params` is an array that contains the method's arguments in order, optionally\n"
    "followed by one map of options. Every argument is required and every option is\n"
    "optional. Text may be encoded as str or bin, and an integer may be encoded as a float\n"
    "without a fractional part. An unknown method, an unknown option or a value of the\n"
    "wrong type produces an error response. The server ignores notifications from clients.\n"
    "\n"
    "The first request on a connection must be `hello`:\n"
    "\n"
    "    [0, 1, \"hello\", []]\n"
    "    [1, 1, nil, {\"proto\": 2, \"node\": 1, \"leader\": 3, \"members\": [...], ...}]\n"
    "\n"
    "Generic MessagePack-RPC libraries work, for example pynvim for Python, and msgpack5rpc\n"
    "and neovim from npm. With a plain MessagePack library, a client is about a page of code.\n"
    "\n"
    "If the server receives bytes that are not a valid message, it closes the connection.\n"
    "Its last message gives the reason. That message is either the response to the invalid\n"
    "request or `[2, \"closing\", [text]]`.\n"
    "\n"
    "The response to a failed request has a nil result and the error\n"
    "`{code: int, name: str, message: str, details}`. `details` is nil or a map with these\n"
    "fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `zxid` | The transaction in which the request was rejected. |\n"
    "| `index` | For `multi`: the zero-based index of the failed op, or -1 if a guard in the options failed. |\n"
    "| `value` | For `call` and `query`: the details that the recipe provided, if any. |\n"
    "| `retry_ms` | For `busy`: how long to wait before retrying. |\n"
    "| `persistent` | For `busy` and `disk_full`: true if a retry would fail on every server until something is freed. |\n"
    "| `min`, `max` | For `bad_protocol`: the protocol versions that the server supports. |\n"
    "\n"
    "A `stat` is a map with these fields:";

static const char introduction_end[] =
    "\n"
    "The server accepts node data as str, bin or nil, and returns it as bin or nil.\n"
    "\n"
    "A write with the options `session` and `seq` is applied exactly once, no matter how\n"
    "often or to which server it is sent. `seq` numbers the session's writes 1, 2, 3 and so\n"
    "on, and a repeated write returns the original result. If a write is rejected as\n"
    "malformed (for example with `bad_option`), the client may either reuse its `seq` or\n"
    "continue with the next number. If it fails with a temporary error (`busy`, `no_quorum`),\n"
    "the client must send it again. `ack` confirms that the client has received all results\n"
    "up to that `seq`.\n"
    "\n"
    "A write with the option `guard` is applied only if each listed node exists and has the\n"
    "given czxid.\n";

static const char watches[] =
    "\n"
    "## Watches\n"
    "\n"
    "A watch reports changes at one path, whether or not a node exists there. It lasts until\n"
    "the client calls `unwatch` or the connection closes. The client chooses the watch's\n"
    "number, which must not be in use on the connection.\n"
    "\n"
    "| Option | Effect |\n"
    "|---|---|\n"
    "| `data` | Report changes to the node itself. Default: true. |\n"
    "| `children` | Report changes to the node's list of children. |\n"
    "| `recursive` | Report changes to the node and all its descendants. Cannot be combined with `children`. |\n"
    "| `once` | Remove the watch after its first event. |\n"
    "| `value` | Include the node's data in events. |\n"
    "\n"
    "One notification contains all events that one transaction causes on the connection:\n"
    "\n"
    "    [2, \"events\", [zxid, [[watch, kind, path, data], ...]]]\n"
    "\n"
    "If an event matches several watches, `watch` is an array of their numbers. `kind` is\n"
    "`created`, `changed`, `deleted` or `children` (a child was created or deleted). If the\n"
    "watch has the option `value`, `created` and `changed` events include the node's data as\n"
    "of the end of the transaction.\n"
    "\n"
    "Notifications arrive in zxid order, and before any response on the same connection that\n"
    "reflects the change. A response that contains a zxid therefore means that the client has\n"
    "received all events up to that zxid.\n"
    "\n"
    "The response to `watch` contains the zxid after which events are reported, and the\n"
    "node's stat at that zxid (nil if the node does not exist).\n"
    "\n"
    "To resume a watch, set `since` to the last zxid for which the client has all events. The\n"
    "server sends each later event once, before the response. If one of these events fires a\n"
    "`once` watch, the watch is not registered. The error `lagged` means that the server no\n"
    "longer has these events: register the watch without `since`, then read the data again.\n"
    "`watch.many` registers many watches with a single response. An error response applies\n"
    "to all of them.\n"
    "\n"
    "If a client leaves too many events unread, the server removes watches and sends:\n"
    "\n"
    "    [2, \"lagged\", [zxid, [watch, ...]]]\n"
    "\n"
    "All events up to `zxid` were sent, so the client can register these watches again with\n"
    "that zxid as `since`.\n"
    "\n"
    "A change of the user's permissions ends its recursive watches with `lagged`, before the\n"
    "next event, `progress` or response to a read or write. Resuming them fails with `lagged`.\n"
    "\n"
    "If a connection's watches have had no events for a long time, the server sends:\n"
    "\n"
    "    [2, \"progress\", [zxid]]\n"
    "\n"
    "This means that the client has received all events up to `zxid`.\n"
    "\n"
    "With the option `snapshot`, the response is followed by the current state of the node\n"
    "and, with `recursive`, of its descendants:\n"
    "\n"
    "    [2, \"nodes\", [zxid, watch, [[path, mzxid, data], ...], more]]\n"
    "\n"
    "The server sends one page at a time, as fast as the client reads them, with parents\n"
    "before their children. `mzxid` is the transaction that last changed the node's data,\n"
    "and `data` is present if the watch has the option `value`. Pages may be read at\n"
    "different zxids. Between pages, the watch reports changes to the paths that the snapshot\n"
    "has already passed. After the page in which `more` is false, the pages and events\n"
    "together equal the tree at that page's zxid. From then on, the watch reports complete\n"
    "transactions.\n";

static const char moved[] =
    "\n"
    "## Moving a session\n"
    "\n"
    "A session is attached to the connection on which it was most recently opened or\n"
    "attached, on any server. The previous connection receives this notification, although\n"
    "delivery is not guaranteed:\n"
    "\n"
    "    [2, \"moved\", [session]]\n"
    "\n"
    "Further requests for the session on the previous connection fail with `not_attached`.\n";

static const char losses[] =
    "\n"
    "## Lost sessions and grants\n"
    "\n"
    "When a session expires or an administrator ends it, its connection receives:\n"
    "\n"
    "    [2, \"session_ended\", [session]]\n"
    "\n"
    "After a `grant.watch` for a session, the connection also receives this notification\n"
    "whenever an ephemeral node of that session is deleted while the session lives:\n"
    "\n"
    "    [2, \"ephemeral_deleted\", [session, path, czxid, by_owner]]\n"
    "\n"
    "`by_owner` is true if the session itself deleted the node, for example by releasing a\n"
    "lock. Neither notification is repeated after a reconnect. `session.attach` then reports\n"
    "a session that has ended, and the client repeats `grant.watch` for each grant it holds.\n"
    "\n"
    "## Abandoning a rejected write\n"
    "\n"
    "Later writes of a session may wait for the `seq` of a write that failed with `busy` or\n"
    "`disk_full`. To stop retrying such a write, send it again with the option `abandon`, and\n"
    "repeat that until it gets a final response. `cancelled` (or `guard_failed`, from a\n"
    "leader older than 0.3.0) means that the write had no effect and never will. Any other\n"
    "final response is the result of an earlier copy of the write.\n";

static const char leases[] =
    "\n"
    "## Mirror leases\n"
    "\n"
    "A lease guarantees that the subtree of a recursive watch does not change, so the client\n"
    "can serve linearizable reads from its copy. The watch must be within a subtree that\n"
    "`mirror.enable` has enabled. Send `mirror.lease` after the last page of the watch's\n"
    "snapshot. It is a linearizable read, so all earlier events precede its response.\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `lease_ms` | How long the lease lasts, counted from when the client sent the request. It already allows for 2% of clock drift. 0 means that no lease is granted now, usually because of a recent write. |\n"
    "| `retry_ms` | If no lease is granted: how long to wait before the next request. |\n"
    "| `sees_all` | True if no permissions apply to the connection. |\n"
    "\n"
    "The request fails with `config` if no enabled subtree contains the watch's path, with\n"
    "`lagged` if the watch is not set or the user's permissions have changed since it was\n"
    "set, and with `too_large` if the connection already holds 1024 leases.\n"
    "\n"
    "Before the subtree changes, the server sends:\n"
    "\n"
    "    [2, \"recall\", [watch, number]]\n"
    "\n"
    "The client stops using the lease, and then sends `mirror.release` with the same two\n"
    "values on the same connection. The watch gets no new lease until then. Handle responses\n"
    "and recalls in the order in which they arrive. `unwatch` also releases the lease, but\n"
    "closing the connection does not: the next write then waits until the lease expires.\n";

static const char members[] =
    "\n"
    "## Members\n"
    "\n"
    "The response to `hello` lists each cluster member and its client address, so a client\n"
    "needs to be configured with only one address. If `hello` had the option `members`\n"
    "(default: false), the server sends the complete list again whenever it changes:\n"
    "\n"
    "    [2, \"members\", [[{id, client}, ...]]]\n"
    "\n"
    "An address is empty until the server has learned it. Each address is the value that the\n"
    "member was configured to advertise. Ignore wildcard addresses such as `0.0.0.0:7400`.\n";

static const char growth[] =
    "\n"
    "## Compatibility\n"
    "\n"
    "Later versions keep every method, response and notification described here, but may\n"
    "extend them. To remain compatible, a client must tolerate:\n"
    "\n"
    "- unknown fields in maps, and any order of fields;\n"
    "- additional elements at the end of fixed-format arrays, such as events;\n"
    "- unknown notifications, errors, roles, member kinds and features. Treat an unknown error\n"
    "  as a failure, and report its name and message.\n"
    "\n"
    "New kinds of events are sent only to watches that were registered with a new option.\n"
    "Methods may gain options, but never arguments. A server rejects options that it does not\n"
    "support, so that no option is silently ignored; only `hello` ignores unknown options.\n"
    "The `features` field of the response to `hello` lists the server's capabilities that\n"
    "were added after the first release:\n"
    "\n"
    "| Feature | Meaning |\n"
    "|---|---|\n"
#define F(name, meaning) "| `" name "` | " meaning " |\n"
    FEATURES(F)
#undef F
    "\n"
    "The same rules apply to the output of `tidelock -o json`. Paths under `/tidelock` are\n"
    "reserved for the servers. Do not store your own nodes there: a new version may give any\n"
    "name in that subtree a meaning, and then overwrites or deletes the node.\n"
    "\n"
    "**Protocol 1** is selected by `hello` with the argument 1, and every version supports it.\n"
    "Unlike protocol 2, it uses maps with integer keys, which many MessagePack libraries reject\n"
    "by default:\n"
    "\n"
    "- `members` is `{id: client address}` in the response to `hello` and in the notification,\n"
    "  and `{id: {kind, peer, client, chosen}}` in the response to `status`.\n"
    "- Maps returned by recipes keep their integer keys. Protocol 2 converts these keys to str.\n"
    "- Floats are never treated as integers. Protocol 2 also converts whole floats of 2^32 or\n"
    "  more in recipe arguments, because some languages cannot encode such integers otherwise.\n";

static void put_number_row(struct buf *out, const char *what, unsigned number)
{
    char row[120];

    snprintf(row, sizeof row, "| %s | %u |\n", what, number);
    buf_put_text(out, row);
}

static void put_limits(struct buf *out)
{
    buf_put_text(out, "\n## Limits\n\n| Limit | Value |\n|---|---|\n");
    put_number_row(out, "message size, bytes", RPC_BYTES_MAX);
    put_number_row(out, "message size before `hello`, bytes", RPC_HELLO_BYTES_MAX);
    put_number_row(out, "nesting depth of arrays and maps", RPC_DEPTH_MAX);
    put_number_row(out, "path length, bytes", PATH_BYTES_MAX);
    put_number_row(out, "ops in one `multi`", MULTI_OPS_MAX);
    put_number_row(out, "names in one page of `children`", LIST_COUNT_MAX);
    put_number_row(out, "unacknowledged results per session", SESSION_RESULTS_MAX);
    put_number_row(out, "watches per connection", CONN_WATCHES_MAX);
    put_number_row(out, "watches in one `watch.many`", WATCH_MANY_MAX);
    put_number_row(out, "maximum session timeout, ms", SESSION_TIMEOUT_MAX_MS);
    put_number_row(out, "minimum session timeout, ms", SESSION_TIMEOUT_MIN_MS);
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
