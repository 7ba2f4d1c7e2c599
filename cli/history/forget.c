/* forget.c -- `tidelock forget`. It succeeds only if no configuration still has an old value. */
#include <stdio.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/fetch.h"
#include "cli/common/nodes_walk.h"
#include "cli/common/report.h"
#include "cli/history/entries.h"
#include "core/base/escape.h"
#include "core/base/hash.h"
#include "core/tree/path.h"

#define VERSIONS ".versions" /* as in recipes/config.lua */

static bool note_change(void *has_change, const msgpack_object *entry)
{
    if (entry_is(entry, "gap") || entry_is(entry, "thinned")) return true;
    *(bool *) has_change = true;
    return false;
}

/* False also if the history cannot be read, which must not prevent the erasure. */
static bool has_no_history(const struct options *o, struct remote *remote)
{
    bool has_change = false;
    struct entries e = { .each = note_change,
                         .ctx = &has_change,
                         .page_size = 1,
                         .recursive = options_given(o, FLAG_RECURSIVE) };

    return entries_read(o, remote, &e) == 0 && !has_change && !e.is_partial;
}

static bool is_mistyped(const struct options *o, struct remote *remote)
{
    return !options_given(o, FLAG_FORCE) && has_no_history(o, remote) &&
           ask_about(o, remote, METHOD_STAT, bytes_str(o->words[0]), NULL, NULL) ==
               ERR_NO_NODE;
}

/* Appends the configuration's path and a hash of the version's value. */
static void note_version(void *versions, const struct walked_node *n)
{
    if (path_is_root(n->path)) return;
    const struct bytes directory = path_parent(n->path);

    if (path_is_root(directory) || !bytes_equal(path_name(directory), BYTES_LIT(VERSIONS)))
        return;
    buf_put_bytes(versions, path_parent(directory));
    buf_put_uint(versions, hash_bytes(n->data, 0));
}

static int refuse_old_versions(const struct options *o, struct remote *remote,
                               struct bytes versions)
{
    struct fetched_node now = { 0 };
    int code = 0;

    for (struct reader all = reader_of(versions); code == 0 && reader_left(&all) > 0;) {
        const struct bytes path = read_bytes(&all, SIZE_MAX);

        code = fetch_node(o, remote, &now, "%.*s", (int) path.len, (const char *) path.ptr);
        if (read_uint(&all) == hash_bytes(buf_bytes(&now.data), 0) || code != 0) continue;
        snprintf(remote->message, sizeof remote->message,
                 "the history is erased, but a configuration still has old versions: run "
                 "`tidelock config put %s VALUE --keep 1`, and repeat this command",
                 escape_text(path).text);
        code = ERR_REFUSED;
    }
    buf_fini(&now.data);
    return code;
}

static int check_configurations(const struct options *o, struct remote *remote)
{
    struct buf top = { 0 }, versions = { 0 };
    struct nodes_walk walk = { .o = o, .fn = note_version, .ctx = &versions };
    int code;

    buf_put_text(&top, o->words[0]);
    if (!options_given(o, FLAG_RECURSIVE))
        buf_put_text(&top, top.len == 1 ? VERSIONS : "/" VERSIONS);
    buf_put_u8(&top, '\0');
    walk.path = (const char *) top.ptr;
    do code = nodes_walk_page(&walk, remote);
    while (code == 0 && walk.more);
    if (code == ERR_NOT_PERMITTED || walk.partial)
        report_note(o->command, "nodes that you may not read can have old versions of a "
                                "configuration");
    if (code == 0) code = refuse_old_versions(o, remote, buf_bytes(&versions));
    nodes_walk_fini(&walk);
    buf_fini(&versions);
    buf_fini(&top);
    return code == ERR_NO_NODE || code == ERR_NOT_PERMITTED ? 0 : code;
}

int command_forget(const struct options *o)
{
    struct buf text = { 0 };
    struct printer printer = { o, &text };
    struct remote remote;
    struct ask a;
    int code = remote_open(&remote, o, SESSION_TIMEOUT_DEFAULT_MS);

    if (code != 0) return ask_fail(o, code, remote.message);
    remote_hold(&remote);
    if (is_mistyped(o, &remote)) {
        snprintf(remote.message, sizeof remote.message,
                 "%s does not exist, and has no recorded change: check the path, or pass "
                 "--force",
                 escape_text(bytes_str(o->words[0])).text);
        return history_conclude(o, &remote, ERR_NO_NODE, &text);
    }
    ask_init_with(&a, o, METHOD_HISTORY_ERASE, true, bytes_str(o->words[0]));
    ask_switch(&a, FLAG_RECURSIVE, "recursive");
    code = ask_send_once(&a, &remote, ask_print_json, &printer);
    if (code == 0) code = check_configurations(o, &remote);
    return history_conclude(o, &remote, code, &text);
}
