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
    "The protocol is [MessagePack-RPC](https://github.com/msgpack-rpc/msgpack-rpc) over TCP,\n"
    "without other framing. Generic libraries such as pynvim and msgpack5rpc can connect.\n"
    "\n"
    "| Message | Format |\n"
    "|---|---|\n"
    "| request | `[0, msgid, method, params]` |\n"
    "| response | `[1, msgid, error, result]` |\n"
    "| notification, from the server only | `[2, name, params]` |\n"
    "\n"
    "The server copies `msgid`, a 32-bit unsigned integer, into the response. Requests may be\n"
    "pipelined, and responses may arrive in any order. `params` is an array of the method's\n"
    "arguments, optionally followed by one map of options. The first request must be `hello`,\n"
    "the only method whose argument is optional:\n"
    "\n"
    "    [0, 1, \"hello\", []]\n"
    "    [1, 1, nil, {\"proto\": 2, \"node\": 1, \"leader\": 3, \"members\": [...], ...}]\n"
    "\n"
    "Text may be str or bin, and an integer may be a whole-number float. Node data may be\n"
    "str, bin or nil, and is returned as bin or nil. A `zxid` is the ID of a transaction.\n"
    "Later transactions have higher IDs.\n"
    "\n"
    "An unknown method, an unknown option or a wrong type gets an error response. After an\n"
    "invalid message, the server sends an error response or the notification `closing [text]`,\n"
    "and closes the connection.\n"
    "\n"
    "An error is the map `{code: int, name: str, message: str, details}`, and its result is\n"
    "nil. `details` is nil or a map:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `zxid` | The transaction that recorded the failure. |\n"
    "| `index` | The zero-based index of the failed operation of a `multi`, or -1 for the options `guard` and `fence`. |\n"
    "| `value` | The details that a recipe gave, for `call` and `query`. |\n"
    "| `retry_ms` | For `busy`: how long to wait before retrying. |\n"
    "| `persistent` | For `busy` and `disk_full`: true if every server would reject the request until the resource is freed. |\n"
    "| `min`, `max` | For `bad_protocol`: the supported protocol versions. |\n"
    "\n"
    "A node's metadata, its [`stat`](../concepts/data-model.md), is a map with these fields:";

static const char introduction_end[] =
    "\n"
    "With the option `packed_stat` of `hello`, the field `stat` of a result is instead an array\n"
    "of the values in that order, which is cheaper to decode. The stats in the lists of `multi`\n"
    "and `tree` remain maps.\n"
    "\n"
    "## Writes\n"
    "\n"
    "A write with the options `session` and `seq` is applied exactly once, even if it is sent\n"
    "several times or to different servers. A repetition returns the original result. Number\n"
    "a session's writes 1, 2, 3 and so on: they are applied in that order.\n"
    "\n"
    "- After a temporary error (`busy` or `no_quorum`), resend the write with the same `seq`.\n"
    "- After a malformed write (such as `bad_option`), continue with the same `seq` or the\n"
    "  next one.\n"
    "\n"
    "| Option | Effect |\n"
    "|---|---|\n"
    "| `ack` | Lets the servers discard the stored results up to this `seq`. |\n"
    "| `guard` | A list of `[path, token]`: the node and the fencing token of a lock or other grant. The write succeeds only if each node exists and its `czxid` equals the token. An entry may have a cluster ID as a third element, a str in hexadecimal, and other clusters then ignore it. |\n"
    "| `fence` | Like `guard`, for up to 15,000 grants on which the write may depend. They do not count as operations. A waiting call continues if a grant's own session releases it. |\n"
    "| `alive` | The ID of any client's session. If it has ended, the write fails with `guard_failed`. |\n"
    "\n"
    "### Abandoning a rejected write\n"
    "\n"
    "A write that fails with `busy` or `disk_full` can leave a gap in the numbers, which\n"
    "blocks the session's later writes. To close the gap, resend the write with the option\n"
    "`abandon`, and repeat that after a temporary error. The error `cancelled` means that the\n"
    "write will never be applied. Any other response is the write's real result.\n";

static const char watches[] =
    "\n"
    "## Watches\n"
    "\n"
    "A watch reports changes at one path, whether or not a node exists there, until `unwatch`\n"
    "or the end of the connection. The client gives it a number that is unique on the\n"
    "connection.\n"
    "\n"
    "| Option | Effect |\n"
    "|---|---|\n"
    "| `data` | Report changes to the node itself. Default: true. |\n"
    "| `children` | Report the creation and deletion of children. |\n"
    "| `recursive` | Report changes to the node and its descendants. Excludes `children`. |\n"
    "| `once` | End after the first event, even if it is a missed one. |\n"
    "| `value` | Include the node's data in snapshots, and in `created` and `changed` events. |\n"
    "| `since` | Resume: send each event after this zxid once, and then the response. If the server no longer has them, the request fails with `lagged`. Then watch without `since`, and read the data again. |\n"
    "| `snapshot` | After the response, send the current state of the watched nodes. |\n"
    "\n"
    "The response has the zxid after which the watch reports changes, and the node's stat at\n"
    "that point, or nil. An error response to `watch.many` applies to all its watches.\n"
    "\n"
    "| Notification | Meaning |\n"
    "|---|---|\n"
    "| `events [zxid, [[watch, kind, path, data], ...]]` | The connection's events of one transaction. `watch` is a number, or an array if several watches match. `kind` is `created`, `changed`, `deleted` or `children`. `data` is as of the end of the transaction. |\n"
    "| `progress [zxid]` | Sent after a long time without events. All events up to `zxid` have arrived. |\n"
    "| `lagged [zxid, [watch, ...]]` | The server has cancelled these watches. No event up to `zxid` is missing, so resume with it as `since`. |\n"
    "| `nodes [zxid, watch, [[path, mzxid, data], ...], more]` | One page of a snapshot, possibly empty. Parents come before their children. |\n"
    "\n"
    "Notifications arrive in zxid order. A response with a zxid arrives after all events up to\n"
    "that zxid, so a connection never sees a change before its event.\n"
    "\n"
    "A slow client gets its events from the log, and its responses wait behind them. It gets\n"
    "`lagged` if the log no longer has the events, or if it loses ground for 5 seconds while a\n"
    "request is waiting.\n"
    "\n"
    "Recursive watches also get `lagged` when their user's permissions change, which adding or\n"
    "removing another user can cause. That notification precedes any later event, `progress`\n"
    "or response to a read or write. Such a watch cannot be resumed with `since`.\n"
    "\n"
    "A snapshot's pages come as fast as the client reads them, and may have different zxids.\n"
    "Meanwhile, events cover only the part that has been sent. Apply pages and events in their\n"
    "order of arrival. After the page whose `more` is false, the copy is exact as of its zxid.\n";

static const char losses[] =
    "\n"
    "## Lost sessions and grants\n"
    "\n"
    "| Notification | Meaning |\n"
    "|---|---|\n"
    "| `moved [session]` | The session was attached to another connection, on any server. Its requests on this one fail with `not_attached`. This notification may not arrive. |\n"
    "| `session_ended [session]` | The session has expired, or an administrator has ended it. |\n"
    "| `ephemeral_deleted [session, path, czxid, by_owner]` | Sent after `grant.watch`, whenever an ephemeral node of the open session is deleted. `by_owner` is true if the session itself deleted it. |\n"
    "| `grant_stopping [session, path, czxid]` | Sent after `grant.watch`, when a recipe asks the holder of a grant to stop, and again for each `grant.watch` of that grant. |\n"
    "\n"
    "Missed notifications are not resent. After reconnecting, call `session.attach`, which\n"
    "shows whether the session has ended, and then `grant.watch` for each grant.\n"
    "\n"
    "## Leases\n"
    "\n"
    "To create a [lease](../concepts/sessions.md#leases), open a session with `lease_ms`, acquire grants in it, and `call`\n"
    "the function `_lease.keep`. Then drop the session without closing it. If the outcome is unknown, call it again or close\n"
    "the session; a lease rejects other requests with `refused`. Call the other two functions in any session, or in none.\n"
    "\n"
    "| Function | Argument | Result | Errors |\n"
    "|---|---|---|---|\n"
    "| `_lease.keep` | `{ttl}`, at most `lease_ms` | `{handle, ttl, token, guards}` | `guard_failed` without a grant; `refused` if a grant would end first; `too_large` beyond 100 ephemeral nodes, or one grant with its own release function |\n"
    "| `_lease.renew` | `{handle}` | The same | `guard_failed` if the lease has ended or lost a node; `refused` as above; `not_permitted` for another user |\n"
    "| `_lease.release` | `{handle}` | `{released}`, false after a loss | `not_permitted` |\n"
    "\n"
    "`guards` lists the lease's nodes in the form of the option `guard`, and `token` is their highest token.\n";

static const char leases[] =
    "\n"
    "## Mirror leases\n"
    "\n"
    "A mirror is a client's copy of a subtree, updated by a recursive watch. While the client\n"
    "holds a lease, the subtree cannot change, so reads from the copy are linearizable.\n"
    "\n"
    "Send `mirror.lease` after the last page of the watch's snapshot. All earlier events\n"
    "precede the response, which has these fields:\n"
    "\n"
    "| Field | Meaning |\n"
    "|---|---|\n"
    "| `lease_ms` | The duration, counted from when the request was sent. It already allows for 2% of clock drift. 0 means no lease, usually because of a recent write. |\n"
    "| `retry_ms` | Without a lease: how long to wait before asking again. |\n"
    "| `sees_all` | True if no permission rules can hide nodes from this connection. |\n"
    "\n"
    "The request fails with `config` outside the subtrees of `mirror.enable`, and with\n"
    "`too_large` if the connection holds 1024 leases. It fails with `lagged` if the watch does\n"
    "not exist, or if the user's permissions have changed since it started.\n"
    "\n"
    "Before the subtree changes, the server sends the notification `recall [watch, number]`.\n"
    "Stop reading from the copy, and then send `mirror.release` with these values on the same\n"
    "connection. Until then, the watch gets no new lease. Handle responses and recalls in\n"
    "their order of arrival.\n"
    "\n"
    "`unwatch` also releases the lease, but closing the connection does not: writes to the\n"
    "subtree then wait until the lease expires.\n";

static const char members[] =
    "\n"
    "## Members\n"
    "\n"
    "The response to `hello` lists each member's advertised client address, so one configured\n"
    "address is enough. With the option `members` of `hello`, the server sends the complete\n"
    "list after every change, in the notification `members [[{id, client}, ...]]`. An address\n"
    "is empty while this server does not know it. Ignore wildcards such as `0.0.0.0:7400`.\n";

static const char growth[] =
    "\n"
    "## Compatibility\n"
    "\n"
    "Later versions keep every method, response and notification, but may extend them. The\n"
    "same applies to the output of `tidelock -o json`. A client must tolerate:\n"
    "\n"
    "- unknown fields in maps, and any order of fields;\n"
    "- additional elements at the end of fixed-format arrays, such as events;\n"
    "- unknown notifications, server roles, member kinds and features;\n"
    "- unknown errors, which are failures: report their name and message.\n"
    "\n"
    "Methods may gain options, but never arguments. New kinds of events need a new option.\n"
    "Only `hello` ignores unknown options.\n"
    "\n"
    "Paths under `/tidelock` are reserved: a later version may overwrite or delete your nodes\n"
    "there.\n"
    "\n"
    "The field `features` of `hello` lists what the server supports beyond the first release:\n"
    "\n"
    "| Feature | Meaning |\n"
    "|---|---|\n"
#define F(name, meaning) "| `" name "` | " meaning " |\n"
    FEATURES(F)
#undef F
    "\n"
    "Every version also supports **protocol 1**, which `hello` selects with the argument 1. It\n"
    "uses integer map keys, which many MessagePack libraries reject by default:\n"
    "\n"
    "- `members` is a map by member ID. Its values are client addresses, and in `status`\n"
    "  `{kind, peer, client, chosen}`.\n"
    "- Integer keys in a recipe's result stay integers. Protocol 2 converts them to strings.\n"
    "- A float is never taken for an integer. Protocol 2 also converts whole-number floats of\n"
    "  at least 2^32 in recipe arguments.\n";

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
    buf_put_text(out, losses);
    buf_put_text(out, leases);
    buf_put_text(out, members);
    buf_put_text(out, growth);
    put_limits(out);
    buf_put_text(out, "\n## Methods\n");
    for (enum method m = METHOD_NONE + 1; m < METHOD_COUNT; m++) put_method(out, m);
    put_errors(out);
}
