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
    "# The protocol of Tidelock\n"
    "\n"
    "This document is printed by `tidelockd --print-protocol` from the tables that the\n"
    "server itself obeys.\n"
    "\n"
    "## Messages\n"
    "\n"
    "Client and server speak\n"
    "[MessagePack-RPC](https://github.com/msgpack-rpc/msgpack-rpc) over TCP: one\n"
    "message behind the other, without any framing around them.\n"
    "\n"
    "| message | form |\n"
    "|---|---|\n"
    "| request | `[0, msgid, method, params]` |\n"
    "| response | `[1, msgid, error, result]` |\n"
    "| notification | `[2, method, params]` |\n"
    "\n"
    "`msgid` is an unsigned number of 32 bits that the response repeats. Requests may\n"
    "be sent without waiting for earlier responses, and responses may come in any\n"
    "order. `params` is an array: the method's arguments in order and then, if any\n"
    "option is given, one map of options. All arguments are required; all options may\n"
    "be left out. Names and other texts may be str or bin, integers floats without a fraction.\n"
    "An unknown method, option or a value of a wrong type is answered with an error.\n"
    "Notifications of a client are ignored.\n"
    "\n"
    "The first request of a connection is `hello`:\n"
    "\n"
    "    [0, 1, \"hello\", []]\n"
    "    [1, 1, nil, {\"proto\": 2, \"node\": 1, \"leader\": 3, \"members\": [...], ...}]\n"
    "\n"
    "MessagePack-RPC libraries do that, such as pynvim's for Python and npm's msgpack5rpc and\n"
    "neovim; with a MessagePack library alone it is a page of code.\n"
    "\n"
    "Bytes that are no message close the connection. The last that comes on it says why: the\n"
    "answer to that request, or else `[2, \"closing\", [text]]`.\n"
    "\n"
    "A failed request has a nil result and the error\n"
    "`{code: int, name: str, message: str, details}`. `details` is nil or a map:\n"
    "`zxid` of the transaction that refused it; for a `multi` also `index`, which op was\n"
    "refused, counted from 0 (-1: a guard among the options); for a `call` or a `query` also\n"
    "`value`, if the recipe gave one; for `busy`, `retry_ms`: when to ask again; for\n"
    "`bad_protocol`, `min` and `max`: the protocols that the server speaks.\n"
    "\n"
    "A `stat` is a map of these members:";

static const char introduction_end[] =
    "\n"
    "Data is accepted as str, bin or nil, and comes back as bin or nil.\n"
    "\n"
    "A write with the options `session` and `seq` is done once, however often and to\n"
    "whichever server it is sent: `seq` counts the session's writes 1, 2, 3, ... and a\n"
    "repeated one gets the first result. One that is refused as broken (`bad_option`, say)\n"
    "has used its `seq` or may give it again, as the client likes; one that is refused for now\n"
    "(`busy`, `no_quorum`) is to be sent again. `ack` says that all results up to it have been\n"
    "received. A write with a `guard` takes place only if each node named there exists\n"
    "with that czxid.\n";

static const char watches[] =
    "\n## Watches\n"
    "\n"
    "A watch tells of changes at one path, whether a node stands there or not, until it is\n"
    "ended by `unwatch` or the connection closes. `data` (true unless given) is for the node\n"
    "itself, `children` for its list of children, `recursive` for the node and all nodes below\n"
    "it, without `children`. With `once` it ends with its first event. The client chooses the\n"
    "number, one that is not in use on the connection.\n"
    "\n"
    "    [2, \"events\", [zxid, [[watch, kind, path, data], ...]]]\n"
    "\n"
    "is all that one transaction means to the connection's armed watches; for several watches\n"
    "that hear of the same, `watch` is an array of their numbers. `kind` is `created`,\n"
    "`changed`, `deleted` or `children` (a child was created or deleted); `data` comes with\n"
    "`created` and `changed` if the watch was armed with `value`, and is the data that the\n"
    "transaction left. Notifications come in the order of zxids, and before any answer on the\n"
    "same connection that shows their change: an answer that names a zxid says that all events\n"
    "of armed watches up to it have come.\n"
    "\n"
    "The answer to `watch` names the zxid behind which events come, and the node's stat then,\n"
    "or nil. With `since`, the last zxid of which the client has seen everything, the events\n"
    "above it come first, as notifications before the answer, each once; a `once` watch that\n"
    "fires so is not armed. The error `lagged` means that they are no longer kept: arm without\n"
    "`since`, then read again. `watch.many` does the same for many watches, which are answered\n"
    "together; an error is of all of them.\n"
    "\n"
    "    [2, \"lagged\", [zxid, [watch, ...]]]\n"
    "\n"
    "says that these armed watches are gone, because the connection left too many events\n"
    "unread; everything up to that zxid was sent, so they can be armed again with it as\n"
    "`since`. To a connection with armed watches that had nothing to hear for long,\n"
    "\n"
    "    [2, \"progress\", [zxid]]\n"
    "\n"
    "says up to where that is everything.\n"
    "\n"
    "With `snapshot` a watch is told what stands at its path, and with `recursive` below it,\n"
    "after its answer:\n"
    "\n"
    "    [2, \"nodes\", [zxid, watch, [[path, mzxid, data], ...], more]]\n"
    "\n"
    "page by page as the connection reads, a node before those below it, with the transaction\n"
    "that changed its data last, and with the data if the watch was armed with `value`. Pages\n"
    "are of different zxids: between them the watch hears of changes of nodes that it was told\n"
    "of (or would have been, had they stood there). With the page whose `more` is false, all\n"
    "that came adds up to the tree at exactly its zxid, and whole transactions follow.\n";

static const char moved[] =
    "\n## Sessions that move\n"
    "\n"
    "A session is on the connection where it was opened or attached last, at whichever server.\n"
    "The one that had it before is told, unless that is lost on the way,\n"
    "\n"
    "    [2, \"moved\", [session]]\n"
    "\n"
    "and what it asks of the session is refused with `not_attached`.\n";

static const char members[] =
    "\n## Members\n"
    "\n"
    "The answer to `hello` names each member of the cluster and where it serves clients, so\n"
    "that a client need know one of them only. When that changes, connections that have said\n"
    "`hello` with `members` (false unless given) get the whole list anew:\n"
    "\n"
    "    [2, \"members\", [[{id, client}, ...]]]\n"
    "\n"
    "An address is empty while the server has not heard of it, and is what its server was\n"
    "told to announce: one that nobody can connect to, `0.0.0.0:7400`, says nothing.\n";

static const char growth[] =
    "\n## What may grow\n"
    "\n"
    "What this document says of a method, an answer or a notification stays true in later\n"
    "versions, but they may say more. A client goes on working when it passes over what it does\n"
    "not know:\n"
    "\n"
    "- members of maps; the order of members means nothing;\n"
    "- elements at the end of arrays of a fixed form, as of an event;\n"
    "- notifications, errors, roles and kinds of members, features: new words. An error that is\n"
    "  not known is a failure with a name and a text.\n"
    "\n"
    "New kinds of events come only to watches that were armed with a new option. Arguments are\n"
    "never added, options may be. A server refuses options that it does not know, so that\n"
    "nothing is left out in silence; `hello` alone ignores them. What a server can do beyond the\n"
    "first release has a name in `features` of the answer to `hello`:\n"
    "\n"
    "| feature | meaning |\n"
    "|---|---|\n"
#define F(name, meaning) "| `" name "` | " meaning " |\n"
    FEATURES(F)
#undef F
    "\n"
    "What `tidelock` prints with `-o json` grows by the same rules. Paths below `/tidelock` are the\n"
    "servers': a version that needs a name there moves what it finds to `/tidelock/aside`.\n"
    "\n"
    "**Protocol 1**, `hello` with the argument 1, is served by every version. It differs in what\n"
    "many languages read only when told to, maps with integers for keys: `members` in the answer\n"
    "to `hello` and in the notification is `{id: client address}`, `members` in the answer to\n"
    "`status` is `{id: {kind, peer, client, chosen}}`, and maps that recipes answer keep their\n"
    "integer keys, which are str otherwise. Floats are never taken for integers; otherwise that\n"
    "holds for the arguments of recipes, too, from 2^32 on, where some languages have no others.\n";

static void put_number_row(struct buf *out, const char *what, unsigned number)
{
    char row[120];

    snprintf(row, sizeof row, "| %s | %u |\n", what, number);
    buf_put_text(out, row);
}

static void put_limits(struct buf *out)
{
    buf_put_text(out, "\n## Limits\n\n| what | at most |\n|---|---|\n");
    put_number_row(out, "bytes of one message", RPC_BYTES_MAX);
    put_number_row(out, "bytes of one message before `hello`", RPC_HELLO_BYTES_MAX);
    put_number_row(out, "containers within containers", RPC_DEPTH_MAX);
    put_number_row(out, "bytes of a path", PATH_BYTES_MAX);
    put_number_row(out, "ops of one `multi`", MULTI_OPS_MAX);
    put_number_row(out, "names in one page of `children`", LIST_COUNT_MAX);
    put_number_row(out, "results of one session not yet acknowledged", SESSION_RESULTS_MAX);
    put_number_row(out, "watches of one connection", CONN_WATCHES_MAX);
    put_number_row(out, "watches of one `watch.many`", WATCH_MANY_MAX);
    put_number_row(out, "timeout of a session, ms", SESSION_TIMEOUT_MAX_MS);
    put_number_row(out, "timeout of a session, ms, at least", SESSION_TIMEOUT_MIN_MS);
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
    buf_put_text(out, "`\n\nWhere names are asked for it needs ");
    buf_put_text(out, rpc_needs_text(spec->needs));
    buf_put_text(out, ".\n");
}

static void put_errors(struct buf *out)
{
    char row[256];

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
    buf_put_text(out, members);
    buf_put_text(out, growth);
    put_limits(out);
    buf_put_text(out, "\n## Methods\n");
    for (enum method m = METHOD_NONE + 1; m < METHOD_COUNT; m++) put_method(out, m);
    put_errors(out);
}
