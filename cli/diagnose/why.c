/* why.c -- `tidelock why PATH`: explains what a node is used for, who holds it and who waits. */
#include <inttypes.h>

#include "cli/commands.h"
#include "cli/common/ask.h"
#include "cli/common/broadcast.h"
#include "cli/common/clock.h"
#include "cli/common/fields.h"
#include "cli/common/json.h"
#include "cli/common/report.h"
#include "cli/diagnose/lock_rows.h"
#include "cli/diagnose/queue_status.h"
#include "cli/diagnose/why_slow.h"
#include "core/base/errors.h"
#include "core/base/escape.h"

struct node_facts {
    bool exists, is_container;
    uint64_t owner, changed_by, changed_ms, children, bytes, ttl_ms;
    struct buf json;
};

struct why {
    const struct options *o;
    const char *path;
    struct remote remote;
    struct session_owners owners;
    struct node_facts node;
    int node_code;
    msgpack_unpacked locks; /* nil if the leader is too old to list them */
    struct buf child, text;
    struct buf queue; /* its status, if it is one and the user may query it */
};

/* --- requests --- */

static void take_stat(void *ctx, const msgpack_object *result)
{
    const msgpack_object *s = rpc_member(result, "stat");
    struct node_facts *n = ctx;

    *n = (struct node_facts){ .exists = true,
                              .is_container = field_uint(s, "container") != 0 ||
                                              field_is_true(s, "container"),
                              .owner = field_uint(s, "ephemeralOwner"),
                              .changed_by = field_uint(s, "mzxid"),
                              .changed_ms = field_uint(s, "mtime"),
                              .children = field_uint(s, "numChildren"),
                              .bytes = field_uint(s, "dataLength"),
                              .ttl_ms = field_uint(s, "ttl") };
    if (s != NULL) json_from_msgpack(&n->json, s);
}

static int read_node(struct why *w, enum method method, struct bytes path,
                     remote_result_fn fn, void *ctx)
{
    struct ask a;

    ask_init_with(&a, w->o, method, false, path);
    ask_level(&a);
    if (method == METHOD_CHILDREN) ask_option_uint(&a, "limit", 1);
    return ask_send_once(&a, &w->remote, fn, ctx);
}

static struct node_facts stat_child(struct why *w, struct bytes name)
{
    struct node_facts n = { 0 };
    struct buf path = { 0 };

    buf_printf(&path, "%s/%.*s", strcmp(w->path, "/") == 0 ? "" : w->path, PRINTED(name));
    (void) read_node(w, METHOD_STAT, buf_bytes(&path), take_stat, &n);
    buf_fini(&n.json);
    buf_fini(&path);
    return n;
}

static void take_child(void *ctx, const msgpack_object *result)
{
    buf_put_bytes_raw(ctx, rpc_bytes(array_item(rpc_member(result, "children"), 0)));
}

/* ShedLock's lock is a container with one child, which has a TTL and a UUID as its name. */
static bool is_shedlock(struct why *w)
{
    enum { UUID_BYTES = 36 };

    return w->node.is_container && w->node.children == 1 &&
           read_node(w, METHOD_CHILDREN, bytes_str(w->path), take_child, &w->child) == 0 &&
           w->child.len == UUID_BYTES && stat_child(w, buf_bytes(&w->child)).ttl_ms != 0;
}

/* Of a node that the leader's table of locks does not have. */
static const char *kind_of_node(struct why *w)
{
    if (!w->node.exists) return "not held or awaited";
    if (w->node.children == 0) return "a node";
    if (stat_child(w, BYTES_LIT(".versions")).exists) return "a configuration";
    if (stat_child(w, BYTES_LIT("items")).exists ||
        stat_child(w, BYTES_LIT(".meta/ids")).exists)
        return "a queue";
    return is_shedlock(w) ? "a ShedLock lock, which is held; its data names the host"
                          : "a node";
}

/* Returns the exit status of an error that it has printed, or 0. */
static int fetch_locks(struct why *w)
{
    struct remote leader, *remote = &w->remote;
    int status = 0;

    if (!options_given(w->o, FLAG_ANY)) {
        status = broadcast_open_leader(w->o, &leader);
        if (status != 0) return status;
        remote = &leader;
    }
    const int code = lock_rows_fetch(
        w->o, remote, &(struct lock_request){ .path = w->path }, &w->owners, &w->locks);

    if (code != 0 && code != ERR_UNKNOWN_METHOD)
        status = ask_fail(w->o, code, remote->message);
    if (remote == &leader) remote_close(&leader);
    return status;
}

/* --- output --- */

static void put_node(struct why *w)
{
    const struct node_facts *n = &w->node;

    buf_printf(&w->text,
               "%" PRIu64 " %s, %" PRIu64
               " bytes of data, changed %s ago by transaction %" PRIu64 "\n",
               n->children, n->children == 1 ? "child" : "children", n->bytes,
               span_of(ms_since(clock_utc_ms(), n->changed_ms)).text, n->changed_by);
    if (n->owner == 0) return;
    buf_printf(&w->text, "ephemeral, owned by session %" PRIu64, n->owner);
    session_owners_put(&w->owners, n->owner, &w->text);
    buf_put_u8(&w->text, '\n');
}

static void put_plain(struct why *w, const msgpack_object *lock, struct bytes kind)
{
    escape_put(&w->text, bytes_str(w->path));
    buf_printf(&w->text, " is %.*s\n", PRINTED(kind));
    buf_put_bytes_raw(&w->text, buf_bytes(&w->queue));
    if (w->queue.len > 0)
        buf_put_text(&w->text, "`tidelock queue status` lists its failed items\n");
    if (lock != NULL && (w->queue.len == 0 || field_uint(lock, "holder_count") > 0 ||
                         field_uint(lock, "waiter_count") > 0))
        lock_put_parties(&w->text, "", &w->locks.data, lock, &w->owners);
    locks_put_deadlocks(&w->text, &w->locks.data);
    if (w->node.exists) put_node(w);
    if (w->locks.data.type == MSGPACK_OBJECT_MAP)
        locks_put_caveats(&w->text, &w->locks.data);
    else
        buf_put_text(
            &w->text,
            "holders and waiters are unknown: the server is older than this command\n");
}

static void put_member(struct buf *out, const char *name, const msgpack_object *value)
{
    buf_printf(out, ",\"%s\":", name);
    if (value != NULL) json_from_msgpack(out, value);
    else buf_put_text(out, "null");
}

static void put_json(struct why *w, const msgpack_object *lock, struct bytes kind)
{
    struct buf *out = &w->text;

    json_put_after(out, "{\"path\":", w->path);
    buf_put_text(out, ",\"kind\":");
    json_put_string(out, kind);
    buf_put_text(out, ",\"stat\":");
    buf_put_bytes_raw(out,
                      w->node.json.len > 0 ? buf_bytes(&w->node.json) : BYTES_LIT("null"));
    put_member(out, "lock", lock);
    if (w->queue.len > 0) buf_printf(out, ",\"queue\":%.*s", PRINTED(buf_bytes(&w->queue)));
    put_member(out, "deadlocks", rpc_member(&w->locks.data, "deadlocks"));
    put_member(out, "complete", rpc_member(&w->locks.data, "complete"));
    buf_put_text(out, "}\n");
}

static int fail(const struct why *w)
{
    if (w->node_code != ERR_NO_QUORUM)
        return ask_fail(w->o, w->node_code, w->remote.message);
    return report_error(w->o->command, w->node_code,
                        "pass --any to see one server's last known state");
}

/* A lock may have waiters but no node, and its users may lack the permission to read it. */
static int tell(struct why *w)
{
    w->node_code = read_node(w, METHOD_STAT, bytes_str(w->path), take_stat, &w->node);
    if (w->node_code != 0 && w->node_code != ERR_NO_NODE &&
        w->node_code != ERR_NOT_PERMITTED)
        return fail(w);
    const struct remote after_stat = w->remote;
    const int status = fetch_locks(w);
    const msgpack_object *lock = array_item(rpc_member(&w->locks.data, "locks"), 0);
    const bool may_see =
        w->node_code == ERR_NOT_PERMITTED && field_is_true(&w->locks.data, "permitted");
    struct buf kind = { 0 };

    if (status != 0) return status;
    if (w->node_code != 0 && lock == NULL && !may_see)
        return ask_fail(w->o, w->node_code, after_stat.message);
    if (lock != NULL) lock_put_kind(&kind, lock);
    else buf_put_text(&kind, kind_of_node(w));
    if (bytes_equal(buf_bytes(&kind), BYTES_LIT("a queue")))
        (void) queue_status_fetch(w->o, &w->remote, &w->queue);
    (w->o->json ? put_json : put_plain)(w, lock, buf_bytes(&kind));
    buf_fini(&kind);
    return report_write(w->o->command, buf_bytes(&w->text));
}

int command_why(const struct options *o)
{
    if (strcmp(o->words[0], "slow") == 0) return why_slow_print(o);

    struct why w = { .o = o, .path = o->words[0] };

    if (remote_open(&w.remote, o, 0) != 0) return ask_fail(o, ERR_CONFIG, w.remote.message);
    msgpack_unpacked_init(&w.locks);
    session_owners_fetch(&w.owners, o);
    const int status = tell(&w);

    remote_close(&w.remote);
    session_owners_fini(&w.owners);
    msgpack_unpacked_destroy(&w.locks);
    buf_fini(&w.node.json);
    buf_fini(&w.child);
    buf_fini(&w.queue);
    buf_fini(&w.text);
    return status;
}
