#include "core/server/clients/acl_reads.h"

#include "core/base/check.h"
#include "core/base/os_time.h"
#include "core/server/clients/event_acls.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/tree/path.h"
#include "core/tree/tx_meter.h"

static struct acl_subject subject_of(const struct conn *c)
{
    struct queries *q = driver_queries(c->service->driver);
    const bool is_anonymous = permissions_is_anonymous(
        &q->permissions, q->machine->tally.access_zxid, c->who.key);

    return (struct acl_subject){ conn_authorize(c), is_anonymous };
}

/* Only the native protocol reports progress. */
bool conn_is_bound_by_acls(const struct conn *c)
{
    if (c->wire->progress == NULL) return false;
    const struct acl_subject subject = subject_of(c);

    return subject.is_anonymous ||
           (subject.who != NULL &&
            !subject.who->may(subject.who, PERMISSION_ADMIN, BYTES_LIT("/")));
}

/* --- reads --- */

bool conn_acl_admits(const struct conn *c, struct bytes path, struct bytes acl,
                     unsigned permissions)
{
    uint64_t steps = METER_PERMISSION_STEPS;
    const bool admits = acl_admits(subject_of(c), path, acl, permissions, &steps);

    meter_add(c, steps);
    return admits;
}

bool conn_acl_hides_path(const struct conn *c, struct kv_view *view, struct bytes path)
{
    struct node n;

    meter_add(c, METER_NAME_STEPS);
    return conn_is_bound_by_acls(c) && node_read_head(view, path, &n) &&
           conn_acl_hides(c, path, &n);
}

bool conn_sees_acl(const struct conn *c, struct bytes path, struct bytes acl)
{
    return !acl_has_hashes(acl) || conn_acl_admits(c, path, acl, ACL_ADMIN);
}

/* The paths of ephemeral nodes come before all nodes, so the current tree must answer for them. */
static bool hides_ancestor(const struct conn *c, struct bytes path, uint64_t loaded_max)
{
    struct kv_view *view = driver_view(c->service->driver);

    while (!path_is_root(path)) {
        path = path_parent(path);
        if (conn_acl_hides_path(c, view, path) || kv_loaded_bytes(view) > loaded_max)
            return true;
    }
    return false;
}

bool conn_acl_denies_backup(const struct conn *c, struct bytes cells, bool is_unsure)
{
    const uint64_t loaded_max =
        kv_loaded_bytes(driver_view(c->service->driver)) + TX_HELD_BYTES_MAX;
    struct buf path = { 0 };
    bool denies = is_unsure && cells.len > 0;
    struct node n;

    if (!subject_of(c).is_anonymous && conn_is_granted(c, CLUSTER_BACKUP)) return false;
    for (struct reader r = reader_of(cells); !denies && reader_left(&r) > 0;) {
        const struct bytes key = read_bytes(&r, SIZE_MAX), cell = read_bytes(&r, SIZE_MAX);

        if (bytes_begin_with(key, BYTES_LIT("e")))
            denies = hides_ancestor(c, node_owner_key_path(key), loaded_max);
        if (!bytes_begin_with(key, BYTES_LIT("n")) || node_decode(cell, &n) != 0 ||
            n.acl.len == 0)
            continue;
        node_key_path(&path, key);
        denies = conn_acl_hides(c, buf_bytes(&path), &n) ||
                 !conn_sees_acl(c, buf_bytes(&path), n.acl);
    }
    buf_fini(&path);
    return denies;
}

void acl_read_denial_text(struct buf *out, struct bytes path)
{
    buf_clear(out);
    buf_printf(out, "not_permitted: %.*s ", (int) path.len, (const char *) path.ptr);
    acl_denial_put(out, ACL_READ);
    buf_put_u8(out, '\0');
}

bool public_names_have(struct public_names *names, struct bytes path)
{
    struct service *s = names->conn->service;
    struct observer anybody = { .subject.is_anonymous = true,
                                .view = driver_view(s->driver) };

    if (path_is_root(path)) return true;
    const struct bytes parent = path_parent(path);

    if (bytes_equal(parent, buf_bytes(&names->parent))) return names->is_public;
    names->is_cut |= meter_cpu_steps(s) > METER_ATOMIC_STEPS;
    if (names->is_cut) return false;
    buf_clear(&names->parent);
    buf_put_bytes_raw(&names->parent, parent);
    names->is_public = visibility_walk(&anybody, BYTES_LIT("/"), parent) == VISIBLE;
    meter_add(names->conn, anybody.steps);
    return names->is_public;
}

/* --- events --- */

bool conn_acl_may_hide(const struct conn *c, uint64_t zxid)
{
    const struct service *s = c->service;

    return (zxid <= driver_tally(s->driver)->private_zxid ||
            zxid <= s->feed.recalled_zxid) &&
           conn_is_bound_by_acls(c);
}

bool acls_may_be_unknown(const struct service *s)
{
    return s->has_lost_acls || s->config->zookeeper.host[0] != '\0';
}

/* Whether a private node may have been deleted or opened since `zxid`. The tally begins at the
 * server's start. Before that, the marker tells, or a ZooKeeper port if 0.4.0 wrote the log. */
static bool may_have_lost_acls(const struct service *s, uint64_t zxid)
{
    const struct tree_tally *tally = driver_tally(s->driver);

    return zxid <= tally->private_deleted_zxid || zxid <= tally->acl_zxid ||
           (zxid <= s->feed.recalled_zxid && acls_may_be_unknown(s));
}

enum visibility conn_acl_judge(const struct conn *c, const struct event *e, uint64_t zxid)
{
    const struct service *s = c->service;
    struct node n;

    meter_add(c, METER_NODE_STEPS / 2);
    if (s->feed.audience != WATCH_FIRE_RUNS) {
        n = (struct node){ .acl = event_acl(s, e, zxid) };
        return conn_acl_hides(c, e->path, &n) ? HIDDEN_NODE : VISIBLE;
    }
    const bool found = node_read_head(driver_view(s->driver), e->path, &n);

    if (!found || n.czxid >= zxid || n.aversion != 0) {
        /* The node that is there now may not be the event's, or may have had another ACL. */
        const bool is_creation = found && n.czxid == zxid && n.aversion == 0 &&
                                 e->kind == EVENT_CREATED &&
                                 zxid != driver_tally(s->driver)->private_deleted_zxid;

        if (!is_creation && may_have_lost_acls(s, zxid)) return ACL_IS_LOST;
    }
    return found && conn_acl_hides(c, e->path, &n) ? HIDDEN_NODE : VISIBLE;
}

/* Finds the ACL that a directory above an event had in the transaction `zxid`. False: it is lost. */
static bool find_acl_above(const struct service *s, struct bytes path, uint64_t zxid,
                           struct bytes *acl)
{
    const bool is_live = s->feed.audience == WATCH_FIRE_LIVE;
    struct node n;
    const bool found =
        (is_live &&
         deletions_find(&driver_queries(s->driver)->machine->deletions, path, &n)) ||
        node_read_head(driver_view(s->driver), path, &n);
    const bool existed = found && n.czxid <= zxid; /* a later node's ACL hides nothing */

    *acl = existed ? n.acl : (struct bytes){ 0 };
    return is_live || (existed && n.aversion == 0) || !may_have_lost_acls(s, zxid);
}

bool acl_above_may_hide(struct service *s, const struct event *e, uint64_t zxid,
                        struct bytes *open)
{
    struct bytes acl;

    for (struct bytes path = e->path; !path_is_root(path);) {
        path = path_parent(path);
        if (open->len > 0 && path_is_within(*open, path)) break;
        s->meter.steps += 1 + path.len / WATCH_STEP_BYTES;
        if (!find_acl_above(s, path, zxid, &acl) || (acl.len > 0 && acl_is_private(acl)))
            return true;
    }
    /* A transaction can replace an open directory with a private one. */
    if (!path_is_root(e->path) && zxid != driver_tally(s->driver)->private_zxid)
        *open = path_parent(e->path);
    return false;
}

struct event_observer {
    struct observer observer;
    const struct service *service;
    uint64_t zxid;
};

static bool find_past_acl(const struct observer *o, struct bytes path, struct bytes *acl)
{
    const struct event_observer *of = (const struct event_observer *) o;

    return find_acl_above(of->service, path, of->zxid, acl);
}

enum visibility conn_acl_judge_above(const struct conn *c, const struct event *e,
                                     uint64_t zxid, size_t *len)
{
    struct event_observer o = { { .subject = subject_of(c), .past_acl = find_past_acl },
                                c->service,
                                zxid };

    if (path_is_root(e->path)) return VISIBLE;
    const enum visibility verdict =
        visibility_walk(&o.observer, BYTES_LIT("/"), path_parent(e->path));

    meter_add(c, o.observer.steps);
    *len = o.observer.hiding_len;
    return verdict;
}

/* A value that the node still has is not past. The caller has checked since when the rules apply. */
bool conn_may_replay_value(const struct conn *c, const struct event *e)
{
    const struct service *s = c->service;
    struct node n;

    if (s->feed.changes_ms > (int64_t) os_ms(CLOCK_REALTIME) - RECENT_PAST_MS) return true;
    struct observer o = { .subject = subject_of(c), .view = driver_view(s->driver) };

    meter_add(c, 2 * METER_NODE_STEPS + e->data.len / METER_DATA_BYTES);
    return visibility_has_past(&o, e->path) ||
           (node_read(o.view, e->path, &n) && bytes_equal(n.data, e->data));
}

/* --- changed ACLs --- */

bool conn_acl_changed_since(const struct conn *c, uint64_t since)
{
    return since < driver_tally(c->service->driver)->acl_zxid && conn_is_bound_by_acls(c);
}

/* The nearest common ancestor of the nodes whose ACLs the ops set. */
static struct bytes changed_top(struct bytes ops)
{
    struct bytes top = { 0 };
    struct op op;

    for (struct reader r = reader_of(ops); reader_left(&r) > 0;) {
        CHECK(op_decode_valid(&r, &op) == 0);
        if (op.kind != OP_TOUCH || !op.sets_acl) continue;
        if (top.len == 0) top = op.path;
        while (!path_is_within(op.path, top)) top = path_parent(top);
    }
    return top;
}

static bool is_elsewhere(void *ctx, const struct watch_spec *w)
{
    const struct bytes *top = ctx;

    return !path_is_within(w->path, *top) &&
           !(w->what == WATCH_TREE && path_is_within(*top, w->path));
}

void acl_watches_review(struct service *s, struct bytes ops, uint64_t zxid)
{
    if (!feed_listens(&s->feed) || driver_tally(s->driver)->acl_zxid != zxid) return;
    struct bytes top = changed_top(ops);

    LIST_EACH_SAFE(at, after, &s->conns)
    {
        struct conn *c = CONTAINER_OF(at, struct conn, member);
        const uint64_t owner = (uint64_t) (uintptr_t) c;

        if (feed_count_of(&s->feed, owner) > 0 && conn_is_bound_by_acls(c))
            feed_review(&s->feed, owner, zxid - 1, is_elsewhere, &top);
    }
}
