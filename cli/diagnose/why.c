/* why.c -- `tidelock why PATH`: explains what a node is used for, who holds it and who
 * waits.
 *
 * Built-in recipes keep their state in nodes below the path. Each file in recipes/
 * documents its layout at the top. */
#include <stdio.h>

#include "cli/common/ask.h"
#include "cli/common/clock.h"
#include "cli/commands.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/why_slow.h"
#include "cli/common/session_owners.h"
#include "core/base/errors.h"

enum { HOLDERS_TOLD_MAX = 10 };

/* If `folder` is set, the holders are the node's children instead of the node itself. */
static const struct layout {
    const char *name, *kind, *verb;
    bool folder;
} layouts[] = {
    { "/holder", "a lock", "held", false },
    { "/leader", "an election", "led", false },
    { "/writer", "a read-write lock", "written", false },
    { "/readers", "a read-write lock", "read", true },
    { "/holders", "a semaphore", "held", true },
    { "/claims", "a queue", "claimed", true },
    { "/members", "a group", "joined", true },
};

struct node_stat { /* the stat fields that this command uses */
    bool there;
    uint64_t owner, token, changed_by, children, bytes;
    uint64_t since_ms, changed_ms;
};

struct names { /* the names of the first children */
    char at[HOLDERS_TOLD_MAX][PATH_BYTES_MAX + 1];
    size_t count;
};

struct why {
    const struct options *o;
    struct remote remote;
    struct session_owners who; /* the client that owns each session */
    struct buf text;
    uint64_t now_ms;
    int code; /* the last error other than ERR_NO_NODE */
};

/* --- requests --- */

static void take_stat(void *ctx, const msgpack_object *result)
{
    const msgpack_object *s = rpc_member(result, "stat");
    struct node_stat *n = ctx;

    *n = (struct node_stat){ .there = true,
                             .owner = field_uint(s, "ephemeralOwner"),
                             .token = field_uint(s, "czxid"),
                             .changed_by = field_uint(s, "mzxid"),
                             .children = field_uint(s, "numChildren"),
                             .bytes = field_uint(s, "dataLength"),
                             .since_ms = field_uint(s, "ctime"),
                             .changed_ms = field_uint(s, "mtime") };
}

static void take_names(void *ctx, const msgpack_object *result)
{
    struct items each = field_items(result, "children");
    struct names *n = ctx;

    while (n->count < HOLDERS_TOLD_MAX && items_next(&each)) {
        const struct bytes name = rpc_bytes(each.item);
        if (name.len > PATH_BYTES_MAX) continue;
        snprintf(n->at[n->count++], sizeof n->at[0], "%.*s", PRINTED(name));
    }
}

/* Sends a read. Returns false if the node does not exist, or on an error, which sets w->code. */
static bool read_about(struct why *w, enum method method, const char *path,
                       remote_result_fn fn, void *ctx)
{
    struct ask a;

    ask_init_with(&a, w->o, method, false, bytes_str(path));
    ask_level(&a);
    if (method == METHOD_CHILDREN) ask_option_uint(&a, "limit", HOLDERS_TOLD_MAX);
    const int code = ask_send_once(&a, &w->remote, fn, ctx);
    if (code != 0 && code != ERR_NO_NODE) w->code = code;
    return code == 0;
}

static struct node_stat stat_of(struct why *w, const char *path, const char *below)
{
    char whole[2 * PATH_BYTES_MAX + 3];
    struct node_stat n = { 0 };

    snprintf(whole, sizeof whole, "%s%s",
             strcmp(path, "/") == 0 && *below != '\0' ? "" : path, below);
    (void) read_about(w, METHOD_STAT, whole, take_stat, &n);
    return n;
}

/* --- output --- */

static void put_age(struct buf *out, uint64_t ms)
{
    const uint64_t s = ms / 1000;

    if (s < 120) buf_printf(out, "%llu s", (unsigned long long) s);
    else if (s < 7200) buf_printf(out, "%llu min", (unsigned long long) s / 60);
    else if (s < 172800) buf_printf(out, "%llu h", (unsigned long long) s / 3600);
    else buf_printf(out, "%llu days", (unsigned long long) s / 86400);
}

static uint64_t age_of(const struct why *w, uint64_t since_ms)
{
    return w->now_ms > since_ms ? w->now_ms - since_ms : 0;
}

static void put_holder(struct why *w, const struct layout *l, const struct node_stat *n)
{
    struct buf *out = &w->text;

    buf_printf(out, "%s for ", l->verb);
    put_age(out, age_of(w, n->since_ms));
    if (n->owner == 0) {
        buf_printf(out, " by an expired session; it becomes free when the lock delay "
                        "ends\n");
        return;
    }
    buf_printf(out, " by session %llu", (unsigned long long) n->owner);
    session_owners_put(&w->who, n->owner, out);
    buf_printf(out, ", token %llu\n", (unsigned long long) n->token);
}

/* Prints the number of waiting calls, and the first waiter. Each waiter has one child in
 * PATH/queue and one in PATH/calls. A nested lock can add unrelated children to either
 * directory, so the smaller count is used. */
static void put_queue(struct why *w, const char *path)
{
    const struct node_stat queue = stat_of(w, path, "/queue");
    const uint64_t calls = queue.children == 0 ? 0 : stat_of(w, path, "/calls").children;
    const uint64_t count = calls < queue.children ? calls : queue.children;
    struct names first = { 0 };
    char at[PATH_BYTES_MAX + 8], below[PATH_BYTES_MAX + 10];

    if (count == 0) return;
    buf_printf(&w->text, "%llu waiting", (unsigned long long) count);
    snprintf(at, sizeof at, "%s/queue", path);
    if (read_about(w, METHOD_CHILDREN, at, take_names, &first) && first.count > 0) {
        snprintf(below, sizeof below, "/%s", first.at[0]);
        const struct node_stat next = stat_of(w, at, below);
        if (next.there && next.owner != 0) {
            buf_printf(&w->text, "; the first in the queue has waited ");
            put_age(&w->text, age_of(w, next.since_ms));
            buf_printf(&w->text, ", session %llu", (unsigned long long) next.owner);
            session_owners_put(&w->who, next.owner, &w->text);
        }
    }
    buf_put_u8(&w->text, '\n');
}

static void put_folder(struct why *w, const char *path, const struct layout *l,
                       const struct node_stat *folder)
{
    struct names names = { 0 };
    char at[PATH_BYTES_MAX + 16], below[PATH_BYTES_MAX + 2];

    snprintf(at, sizeof at, "%s%s", path, l->name);
    if (!read_about(w, METHOD_CHILDREN, at, take_names, &names)) return;
    for (size_t i = 0; i < names.count; i++) {
        snprintf(below, sizeof below, "/%s", names.at[i]);
        const struct node_stat holder = stat_of(w, at, below);
        if (holder.there) put_holder(w, l, &holder);
    }
    if (folder->children > names.count)
        buf_printf(&w->text, "... and %llu more\n",
                   (unsigned long long) (folder->children - names.count));
}

/* Prints the facts that apply to any kind of node. */
static void put_node(struct why *w, const struct node_stat *n)
{
    buf_printf(&w->text, "%llu %s, %llu bytes of data, changed ",
               (unsigned long long) n->children, n->children == 1 ? "child" : "children",
               (unsigned long long) n->bytes);
    put_age(&w->text, age_of(w, n->changed_ms));
    buf_printf(&w->text, " ago by transaction %llu\n", (unsigned long long) n->changed_by);
    if (n->owner == 0) return;
    buf_printf(&w->text, "ephemeral, owned by session %llu", (unsigned long long) n->owner);
    session_owners_put(&w->who, n->owner, &w->text);
    buf_put_u8(&w->text, '\n');
}

static int tell(struct why *w, const char *path)
{
    const struct node_stat node = stat_of(w, path, "");
    const char *kind = NULL;

    if (!node.there) return w->code != 0 ? w->code : ERR_NO_NODE;
    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        const struct node_stat n = stat_of(w, path, layouts[i].name);
        if (!n.there) continue;
        if (kind == NULL) buf_printf(&w->text, "%s is %s\n", path, layouts[i].kind);
        kind = layouts[i].kind;
        if (layouts[i].folder) put_folder(w, path, &layouts[i], &n);
        else put_holder(w, &layouts[i], &n);
    }
    if (kind == NULL) buf_printf(&w->text, "%s is a node\n", path);
    put_queue(w, path);
    put_node(w, &node);
    return w->code;
}

static int fail(const struct why *w, int code)
{
    if (code != ERR_NO_QUORUM) return ask_fail(w->o, code, w->remote.message);
    return report_error(w->o->command, code,
                        "pass --any to see one server's last known state");
}

int command_why(const struct options *o)
{
    if (strcmp(o->words[0], "slow") == 0) return why_slow_print(o);

    struct why w = { .o = o, .now_ms = clock_utc_ms() };

    if (remote_open(&w.remote, o, 0) != 0) return ask_fail(o, ERR_CONFIG, w.remote.message);
    session_owners_fetch(&w.who, o);
    const int code = tell(&w, o->words[0]);
    const int status =
        code != 0 ? fail(&w, code) : report_write(o->command, buf_bytes(&w.text));
    remote_close(&w.remote);
    session_owners_fini(&w.who);
    buf_fini(&w.text);
    return status;
}
