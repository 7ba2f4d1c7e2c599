#include "core/server/clients/zookeeper/large_listing.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/server/clients/conn.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"
#include "core/server/clients/zookeeper/sorted_names.h"
#include "core/server/clients/zookeeper/reserved.h"
#include "core/server/clients/zookeeper/acl_check.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

enum {
    /* The cost of reading one name (a few microseconds), in the unit of conn_note_work(). */
    NAME_COST_BYTES = 64,
    KEPT_MS = 3000,     /* how long an unused listing is kept */
    AWAITED_MS = 60000, /* how long a listing is kept that is unfinished, or not read yet */
    STALLED_MS = 2000,  /* after its last names, any listing may be evicted for another */
    TAKEOVER_MS = 100,  /* how long the connection that collects the names may pause */
    NAMES_AHEAD = 1000, /* the number of names that are prefetched together */
};

struct zk_listing {
    struct list member; /* in the server's list of listings */
    const struct user_load
        *user;                   /* who started it; only compared, because it may be gone */
    uint64_t installs;           /* see struct service */
    struct buf path, last, next; /* `last` is the last name that was read. */
    struct zk_names names;
    bool whole, too_large;
    bool awaited; /* a request is about to read this listing */
    bool lost;    /* it is no longer updated */
    uint64_t used_ms;
    uint64_t read_ms;   /* when names were last collected */
    const void *reader; /* the connection that did so, or NULL if it has closed */
    const struct user_load *reading_user;
    uint32_t pauses; /* of the seek for the next name */
};

static struct zk_all *all_of(const struct conn *c)
{
    return c->all;
}

static uint64_t now_ms(const struct conn *c)
{
    return uv_now(c->service->loop);
}

/* --- one listing --- */

static void listing_free(struct zk_all *all, struct zk_listing *l)
{
    list_remove(&l->member);
    all->listings_count--;
    zk_names_fini(&l->names);
    buf_fini(&l->path);
    buf_fini(&l->last);
    buf_fini(&l->next);
    free(l);
}

static bool is_stale(const struct service *s, const struct zk_listing *l)
{
    return l->lost || l->installs != s->installs;
}

/* Finds the listing for `path`, and frees stale ones. */
static struct zk_listing *find(const struct conn *c, struct bytes path)
{
    LIST_EACH_SAFE(at, after, &all_of(c)->listings)
    {
        struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);
        if (is_stale(c->service, l)) {
            listing_free(all_of(c), l);
        } else if (bytes_equal(buf_bytes(&l->path), path)) {
            return l;
        }
    }
    return NULL;
}

static bool is_idle(const struct zk_listing *l, uint64_t now)
{
    return now - l->used_ms > (l->awaited || !l->whole ? AWAITED_MS : 0u);
}

static unsigned listings_in_use(const struct zk_all *all, const struct user_load *user,
                                uint64_t now)
{
    unsigned count = 0;

    LIST_EACH(at, &all->listings)
    {
        const struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);

        count += l->user == user && !is_idle(l, now);
    }
    return count;
}

/* A listing that is in use stays, or those who compete for its place would restart each other. */
static bool may_evict(const struct zk_listing *l, uint64_t now)
{
    return is_idle(l, now) || now - l->read_ms > STALLED_MS ||
           (l->reader == NULL && now - l->used_ms > TAKEOVER_MS);
}

/* Makes room by evicting the least recently used listing. A user leaves one place to others. */
static bool has_room(const struct conn *c)
{
    const struct user_load *user = c->load.user;
    const bool has_its_share =
        user != NULL && listings_in_use(all_of(c), user, now_ms(c)) >= ZK_LISTINGS_MAX - 1;
    struct zk_listing *oldest = NULL;

    if (!has_its_share && all_of(c)->listings_count < ZK_LISTINGS_MAX) return true;
    LIST_EACH(at, &all_of(c)->listings)
    {
        struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);
        if (has_its_share && (l->user != user || is_idle(l, now_ms(c)))) continue;
        /* A user can take the last place by asking for a cached listing again. */
        const bool holds_all =
            l->user != user && l->user != NULL &&
            listings_in_use(all_of(c), l->user, now_ms(c)) == ZK_LISTINGS_MAX;

        if ((holds_all || may_evict(l, now_ms(c))) &&
            (oldest == NULL || l->used_ms < oldest->used_ms))
            oldest = l;
    }
    if (oldest != NULL) listing_free(all_of(c), oldest);
    return oldest != NULL;
}

static struct zk_listing *begin(struct conn *c, struct bytes path)
{
    struct zk_listing *l = mem_zalloc(sizeof *l);

    l->reader = c;
    l->user = l->reading_user = c->load.user;
    l->installs = c->service->installs;
    buf_put_bytes_raw(&l->path, path);
    list_init(&l->member);
    list_push(&all_of(c)->listings, &l->member);
    all_of(c)->listings_count++;
    return l;
}

static void read_some(struct zk_listing *l, struct conn *c)
{
    struct kv_pausable pausable;
    bool is_paused = false;
    struct kv_view *v =
        kv_pausable_init(&pausable, driver_view(c->service->driver), l->pauses, &is_paused);
    const struct bytes path = buf_bytes(&l->path);

    while (!l->whole && !conn_slice_is_over(c)) {
        meter_begin(c->service);
        const bool found =
            node_child_next(v, path, buf_bytes(&l->last), KV_FORWARD, &l->next);
        const struct buf swap = l->last;

        conn_note_work(c, NAME_COST_BYTES + meter_steps(c->service));
        l->whole = !found && !is_paused;
        l->pauses = is_paused ? l->pauses + 1 : 0;
        if (!found) break;
        l->last = l->next;
        l->next = swap;
        if (!zk_child_is_hidden(path, buf_bytes(&l->last)))
            zk_names_append(&l->names, buf_bytes(&l->last));
        if (l->names.bytes > ZK_LISTING_BYTES_MAX) l->whole = l->too_large = true;
    }
    if (l->too_large) zk_names_fini(&l->names);
}

/* --- prefetching --- */

struct zk_ahead { /* a prefetch, which keeps the loop from waiting for the disk */
    struct state_ahead ahead;
    struct conn *conn; /* NULL: no connection is waiting */
};

static void on_ahead(struct state_ahead *ahead)
{
    struct zk_ahead *a = CONTAINER_OF(ahead, struct zk_ahead, ahead);

    if (a->conn != NULL) {
        zk_conn_of(a->conn)->ahead = NULL;
        zk_conn_of(a->conn)->has_read = true;
        conn_wake(a->conn);
    }
    buf_fini(&a->ahead.cells);
    free(a);
}

/* Returns true if a prefetch is in progress. The connection is woken when it completes. */
static bool waits_for_disk(struct conn *c, const struct will_read *reads)
{
    struct zk_conn *own = zk_conn_of(c);
    struct driver *d = c->service->driver;
    const bool has_read = own->has_read;

    own->has_read = false;
    if (own->ahead != NULL) return true;
    if (has_read || !driver_is_cold(d)) return false;
    struct zk_ahead *a = mem_zalloc(sizeof *a);
    a->ahead.first = true;
    a->ahead.user = (uintptr_t) c->load.user;
    a->ahead.done = on_ahead;
    if (driver_read_ahead(d, reads, &a->ahead)) {
        a->conn = c;
        own->ahead = a;
        return true;
    }
    driver_ahead(d, &a->ahead); /* reports that no disk read was needed */
    return false;
}

/* --- collecting names for a request --- */

/* A request that will be denied must not start or keep a listing, because it would never read it. */
static bool needs_listing(struct conn *c, struct bytes path, bool exists)
{
    struct zk_node n;

    if (!zk_node_read(c, path, &n) || (!exists && n.stat.num_children <= ZK_NAMES_AT_ONCE))
        return false;
    return zk_acl_allows(c, n.acl, ACL_READ) &&
           (zk_path_is_special(path) ||
            permission_holds(conn_authorize(c), PERMISSION_READ, path));
}

/* Returns true once all names are collected. */
static bool gather(struct conn *c, struct zk_listing *l)
{
    const struct will_read names = { .path = buf_bytes(&l->path),
                                     .children = true,
                                     .after = buf_bytes(&l->last),
                                     .limit = NAMES_AHEAD };

    l->used_ms = now_ms(c);
    /* A connection whose client has stopped reading gets no turn, so another one takes over. Another
     * user does so at once, because the reader's user may have little time left. */
    if (!l->whole && (l->reader == c || l->reading_user != c->load.user ||
                      l->used_ms - l->read_ms > TAKEOVER_MS)) {
        l->reader = c;
        l->reading_user = c->load.user;
        l->read_ms = l->used_ms;
        if (waits_for_disk(c, &names)) return false;
        read_some(l, c);
    }
    l->awaited = l->whole && !l->too_large; /* that result is soon outdated */
    if (!l->whole && l->reader == c) conn_wake(c);
    else if (!l->whole) conn_retry(c);
    return l->whole;
}

bool zk_listing_gathers(struct conn *c, struct bytes path)
{
    struct zk_listing *l = find(c, path);

    if (l == NULL && has_room(c)) l = begin(c, path);
    if (l == NULL) conn_retry(c);
    return l == NULL || !gather(c, l);
}

bool zk_listing_waits(struct conn *c, struct bytes message)
{
    struct reader r = reader_of(message);

    (void) jute_int(&r);
    const int32_t type = jute_int(&r);
    if (type != JUTE_GET_CHILDREN && type != JUTE_GET_CHILDREN2) return false;
    const struct bytes path = jute_bytes(&r);
    if (r.bad || path_check_long(path) != 0) return false;
    struct zk_listing *l = find(c, path);
    if (l == NULL && waits_for_disk(c, &(struct will_read){ .path = path })) return true;
    /* The check is slow, and would take its user's time from collecting the names. */
    if ((l == NULL || l->whole) && !needs_listing(c, path, l != NULL)) return false;
    /* Wait for earlier requests, because they may change the client's identity or the node's
     * children. */
    if (c->jobs > 0) {
        c->one_by_one = true;
        return true;
    }
    return zk_listing_gathers(c, path);
}

bool zk_listing_is_whole(const struct conn *c, struct bytes path)
{
    const struct zk_listing *l = find(c, path);

    return l != NULL && l->whole;
}

int32_t zk_listing_put(struct buf *out, struct conn *c, struct bytes path)
{
    struct zk_listing *l = find(c, path);

    if (l == NULL || !l->whole) return ZK_NOT_GATHERED;
    l->lost = l->too_large; /* it follows no changes, so the next request starts again */
    if (l->too_large) return ZK_TOO_LARGE;
    l->used_ms = now_ms(c);
    l->awaited = false;
    zk_names_copy(&l->names, out);
    return l->names.count;
}

/* --- concurrent changes --- */

enum { CACHED_CHANGES_MAX = 2048 }; /* in one transaction */

/* False: the op does not change the listing. */
static bool take_in(struct zk_listing *l, const struct op *op)
{
    const struct bytes path = buf_bytes(&l->path);

    if (op->kind != OP_CREATE && op->kind != OP_DELETE) return false;
    if (!bytes_equal(path_parent(op->path), path)) return false;
    const struct bytes name = path_name(op->path);
    if (op->kind == OP_DELETE) {
        zk_names_take_out(&l->names, name);
    } else if ((l->whole || bytes_cmp(name, buf_bytes(&l->last)) <= 0) &&
               !zk_child_is_hidden(path, name)) {
        /* A name after `last` is not added here, because the scan will still reach it. */
        zk_names_put(&l->names, name);
    }
    return true;
}

static void follow(struct zk_listing *l, struct bytes ops)
{
    struct reader r = reader_of(ops);
    struct op op;

    for (size_t taken = 0; reader_left(&r) > 0 && !l->lost;) {
        CHECK(op_decode_valid(&r, &op) == 0);
        taken += take_in(l, &op);
        /* The writer does not pay for this work, but the next reader pays for a new listing. */
        l->lost = taken > CACHED_CHANGES_MAX && l->whole && !l->awaited;
    }
    /* A listing that exceeds the size limit is dropped. The next request reads the names
     * again, and fails if they still exceed the limit. */
    l->lost |= l->names.bytes > ZK_LISTING_BYTES_MAX;
}

void zk_listings_follow(struct zk_all *all, struct bytes ops)
{
    LIST_EACH(at, &all->listings)
    {
        struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);

        if (!l->too_large) follow(l, ops);
    }
}

/* --- expiry --- */

void zk_listings_turn(struct service *s, struct zk_all *all)
{
    const uint64_t now = uv_now(s->loop);

    LIST_EACH_SAFE(at, after, &all->listings)
    {
        struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);

        if (is_stale(s, l) || (is_idle(l, now) && now - l->used_ms > KEPT_MS))
            listing_free(all, l);
    }
}

void zk_listings_forget(struct conn *c)
{
    if (zk_conn_of(c)->ahead != NULL) zk_conn_of(c)->ahead->conn = NULL;
    LIST_EACH(at, &all_of(c)->listings)
    {
        struct zk_listing *l = CONTAINER_OF(at, struct zk_listing, member);

        if (l->reader == c) l->reader = NULL;
    }
}

void zk_listings_clear(struct zk_all *all)
{
    while (!list_empty(&all->listings))
        listing_free(all, LIST_FIRST(&all->listings, struct zk_listing, member));
}
