#include "core/server/clients/zookeeper/watches.h"

#include "core/base/errors.h"
#include "core/server/clients/event_acls.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/watches.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/tree/path.h"

enum event_type { CREATED = 1, DELETED, DATA_CHANGED, CHILDREN_CHANGED };
enum { CONNECTED = 3, EVENT_XID = -1, NO_ZXID = -1 };

/* The kind must not be added to the seed: under neighboring seeds, similar short paths have the
 * same hash. */
uint64_t zk_watch_id(const struct conn *c, struct bytes path, enum zk_watch kind)
{
    return hash_keyed(path, ((const struct zk_all *) c->all)->seed) + kind;
}

/* In the server's watch table, the owner of a watch is its connection. */
static uint64_t owner_of(const struct conn *c)
{
    return (uint64_t) (uintptr_t) c;
}

static unsigned what_of(enum zk_watch kind)
{
    switch (kind) {
    case ZK_WATCH_CHILDREN:
        return WATCH_CHILDREN;
    case ZK_WATCH_DATA:
        return WATCH_DATA;
    case ZK_WATCH_PERSISTENT:
        return WATCH_DATA | WATCH_CHILDREN;
    case ZK_WATCH_RECURSIVE:
        break;
    }
    return WATCH_TREE;
}

/* Sets the watch from the current state, without replaying past events. */
static bool arm(struct conn *c, struct bytes path, enum zk_watch kind, bool filtered)
{
    struct service *s = c->service;
    const struct feed_wish wish = { .spec = { .owner = owner_of(c),
                                              .id = zk_watch_id(c, path, kind),
                                              .path = path.len == 0 ? BYTES_LIT("/") : path,
                                              .what = what_of(kind),
                                              .once = kind == ZK_WATCH_CHILDREN ||
                                                      kind == ZK_WATCH_DATA,
                                              .filtered = filtered,
                                              .account = watches_account(c) },
                                    .long_path = true,
                                    .owner_max = s->config->zookeeper_watches_max };

    watches_note_rules(c);
    const int code = feed_arm(&s->feed, &wish, driver_zxid(s->driver));

    /* It is not an error if the watch already exists, or if no node can have this path. */
    if (code == 0 || code == ERR_BAD_PARAMS || path_check_long(wish.spec.path) != 0)
        return true;
    if (code == ERR_BUSY) {
        zk_log_limit(c,
                     "the server has too many watches, or their paths are too long: "
                     "raise zookeeper-watches-max",
                     s->feed.watches_max);
    } else {
        zk_log_limit(c, "the client has too many watches: raise zookeeper-watches-max",
                     wish.owner_max);
    }
    return false;
}

static bool is_armed(const struct conn *c, struct bytes path, enum zk_watch kind)
{
    return feed_armed(&c->service->feed, owner_of(c), zk_watch_id(c, path, kind));
}

static bool fits_share(struct conn *c, struct bytes path, enum zk_watch kind)
{
    return c->load.user == NULL || is_armed(c, path, kind) ||
           watches_admit(c, watch_weight(path.len), NULL);
}

/* A client must learn that it did not get a watch. Otherwise it would ask each server to restore
 * it, and could never send another request. */
static int set_watch(struct job *j, struct bytes path, enum zk_watch kind, bool filtered)
{
    return arm(j->conn, path, kind, filtered) ? JUTE_OK : JUTE_QUOTA_EXCEEDED;
}

int zk_watch(struct job *j, struct bytes path, enum zk_watch kind)
{
    return fits_share(j->conn, path, kind) ? set_watch(j, path, kind, false)
                                           : JUTE_QUOTA_EXCEEDED;
}

int zk_add_watch(struct job *j, const struct jute_ask *ask)
{
    if (ask->number != 0 && ask->number != 1) return JUTE_BAD_BYTES;
    return zk_watch(j, ask->path,
                    ask->number == 0 ? ZK_WATCH_PERSISTENT : ZK_WATCH_RECURSIVE);
}

/* --- checking and removing watches --- */

enum { TYPE_ANY = 3, TYPE_LASTING, TYPE_RECURSIVE };

static bool is_of_type(enum zk_watch kind, int32_t type)
{
    if (type == TYPE_ANY) return true;
    if (type > TYPE_ANY)
        return (kind == ZK_WATCH_PERSISTENT) == (type == TYPE_LASTING) &&
               kind >= ZK_WATCH_PERSISTENT;
    return (int32_t) kind == type;
}

int zk_check_watches(struct job *j, const struct jute_ask *ask, bool removes)
{
    int error = JUTE_NO_WATCHER;

    if (ask->number < ZK_WATCH_CHILDREN || ask->number > TYPE_RECURSIVE)
        return JUTE_BAD_BYTES;
    for (enum zk_watch kind = ZK_WATCH_CHILDREN; kind <= ZK_WATCH_RECURSIVE; kind++) {
        const uint64_t id = zk_watch_id(j->conn, ask->path, kind);

        if (!is_of_type(kind, ask->number) ||
            !feed_armed(&j->conn->service->feed, owner_of(j->conn), id))
            continue;
        if (removes) watches_unarm(j->conn, id);
        error = JUTE_OK;
    }
    return error;
}

/* --- events --- */

static void put_event(struct buf *out, enum event_type type, struct bytes path,
                      int64_t zxid)
{
    const size_t begun = out->len;

    jute_put_int(out, 0);
    jute_put_int(out, EVENT_XID);
    jute_put_long(out, zxid);
    jute_put_int(out, JUTE_OK);
    jute_put_int(out, (int32_t) type);
    jute_put_int(out, CONNECTED);
    jute_put_bytes(out, path);
    jute_set_int(out, begun, (int32_t) (out->len - begun - 4));
}

static enum event_type type_of(const struct event *e)
{
    switch (e->kind) {
    case EVENT_CREATED:
        return CREATED;
    case EVENT_CHANGED:
        return DATA_CHANGED;
    case EVENT_DELETED:
        return DELETED;
    case EVENT_CHILDREN:
        break;
    }
    return CHILDREN_CHANGED;
}

/* A client receives events only for nodes that it may read. */
static bool may_hear(struct conn *c, const struct event *e, uint64_t zxid)
{
    meter_add(c, METER_NODE_STEPS / 2);
    return !zk_path_is_hidden(e->path) &&
           zk_acl_allows(c, event_acl(c->service, e, zxid), ACL_READ);
}

/* Decides what a watch reports when a special node such as /zookeeper is first stored.
 * Clients assume that the node always existed, so they must not get a create event. Returns
 * true to send a data-change event instead: if the node's data was set, or if the watch is
 * a one-shot data watch, which this event uses up. */
static bool storing_is_a_change(struct conn *c, const struct event *e, uint64_t watch)
{
    struct node n;

    if (watch == zk_watch_id(c, e->path, ZK_WATCH_DATA)) return true;
    return node_read(driver_view(c->service->driver), e->path, &n) && n.version != 0;
}

/* Sends one event per change, however many watches the change fires. */
void zk_events(struct conn *c, uint64_t zxid, const struct changes *changes,
               const struct watch_firing *firings, size_t count)
{
    uint32_t last = UINT32_MAX;

    for (size_t i = 0; i < count; i++) {
        const struct event *e = changes_at(changes, firings[i].event);
        const bool stores = e->kind == EVENT_CREATED && zk_path_is_special(e->path);

        if (firings[i].event == last) continue;
        if (stores && !storing_is_a_change(c, e, firings[i].id)) continue;
        last = firings[i].event;
        if (!may_hear(c, e, zxid)) continue;
        put_event(conn_out(c), stores ? DATA_CHANGED : type_of(e), e->path, (int64_t) zxid);
    }
}

void zk_report_change(struct conn *c, struct bytes path, uint64_t zxid)
{
    const bool once = is_armed(c, path, ZK_WATCH_DATA);

    if (once) watches_unarm(c, zk_watch_id(c, path, ZK_WATCH_DATA));
    if (once || is_armed(c, path, ZK_WATCH_PERSISTENT) ||
        is_armed(c, path, ZK_WATCH_RECURSIVE)) {
        put_event(conn_out(c), DATA_CHANGED, path, (int64_t) zxid);
    }
}

/* --- restoring watches after a reconnect --- */

enum { LIST_DATA, LIST_EXIST, LIST_CHILDREN, LIST_LASTING, LIST_RECURSIVE };

static const enum zk_watch marks[JUTE_LISTS_MAX] = { ZK_WATCH_DATA, ZK_WATCH_DATA,
                                                     ZK_WATCH_CHILDREN, ZK_WATCH_PERSISTENT,
                                                     ZK_WATCH_RECURSIVE };

/* Returns the event that the client has missed on this path since `zxid`, or 0. */
static int missed(const struct zk_node *n, int list, int64_t zxid)
{
    if (list >= LIST_LASTING) return 0;
    if (list == LIST_EXIST) return n == NULL ? 0 : CREATED;
    if (n == NULL) return DELETED;
    if (list == LIST_DATA) return (int64_t) n->stat.mzxid > zxid ? DATA_CHANGED : 0;
    return (int64_t) n->stat.pzxid > zxid ? CHILDREN_CHANGED : 0;
}

static bool restore(struct job *j, struct bytes path, enum zk_watch kind, bool filtered)
{
    return (watches_may_move_in(j->conn, watch_weight(path.len)) ||
            fits_share(j->conn, path, kind)) &&
           set_watch(j, path, kind, filtered) == JUTE_OK;
}

bool zk_set_watches(struct buf *out, struct job *j, const struct jute_ask *ask)
{
    struct bytes path;
    struct zk_node n;
    uint32_t item = 0;

    for (int list = 0; list < JUTE_LISTS_MAX; list++) {
        struct jute_list paths = ask->lists[list];

        while (jute_string_next(&paths, &path)) {
            if (item++ < j->items_done) continue;
            j->unfinished = meter_steps(j->conn->service) > METER_PIECE_STEPS;
            if (j->unfinished) return false;
            j->items_done = item;
            meter_add(j->conn, METER_NODE_STEPS);
            const bool hidden =
                !permission_check(conn_authorize(j->conn), PERMISSION_READ, path);
            const bool there = !hidden && zk_node_read(j->conn, path, &n);
            const int type = hidden ? 0 : missed(there ? &n : NULL, list, ask->long_number);

            if (type != 0) {
                put_event(out, (enum event_type) type, path, NO_ZXID);
            } else if (!restore(j, path, marks[list], hidden && list < LIST_LASTING)) {
                /* Closes the connection. The client would ignore an error reply and then miss
                 * events. */
                j->ends = true;
                return false;
            }
        }
    }
    return true;
}
