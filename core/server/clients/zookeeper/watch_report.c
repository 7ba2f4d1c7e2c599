#include "core/server/clients/zookeeper/watch_report.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/server/clients/acl_reads.h"

/* The limits of one report, which is sorted and printed in one loop iteration. */
enum { WATCHED_MAX = 100000, PATHS_BYTES_MAX = 8 << 20 };

struct watched {
    uint64_t session;
    /* While paths are being collected, the pointer holds an offset into `paths`. */
    struct bytes path;
};

struct watched_list {
    const struct conn *asker;
    struct buf items, paths;
    uint32_t count;
};

static void add_watched(void *ctx, uint64_t owner, struct bytes path)
{
    struct watched_list *l = ctx;
    struct conn *c = (struct conn *) (uintptr_t) owner;

    if (l->count == WATCHED_MAX || l->paths.len >= PATHS_BYTES_MAX) return;
    if (!zk_is_of_port(l->asker, c)) return;
    const struct watched w = { zk_conn_of(c)->session,
                               { (const uint8_t *) (uintptr_t) l->paths.len, path.len } };
    buf_put(&l->items, &w, sizeof w);
    buf_put_bytes_raw(&l->paths, path);
    l->count++;
}

static int by_session(const void *a, const void *b)
{
    const struct watched *one = a, *other = b;

    if (one->session != other->session) return one->session < other->session ? -1 : 1;
    return bytes_cmp(one->path, other->path);
}

static int by_path(const void *a, const void *b)
{
    const struct watched *one = a, *other = b;
    const int order = bytes_cmp(one->path, other->path);

    if (order != 0) return order;
    return (one->session > other->session) - (one->session < other->session);
}

bool zk_lists_path(const struct conn *c, struct public_names *names, struct bytes path)
{
    return c->service->config->access == ACCESS_CLOSED || public_names_have(names, path);
}

void zk_end_listing(struct buf *out, struct public_names *names)
{
    if (names->is_cut)
        buf_put_text(out, "The list is incomplete: it has too many directories\n");
    buf_fini(&names->parent);
}

void zk_put_watch_report(struct buf *out, struct conn *c, bool sessions_first)
{
    struct watched_list l = { .asker = c };
    struct public_names names = { .conn = c };
    const struct watched *last = NULL;

    watch_each(&c->service->feed.watches, add_watched, &l);
    struct watched *all = (struct watched *) (void *) l.items.ptr;
    for (uint32_t i = 0; i < l.count; i++) {
        all[i].path.ptr = l.paths.ptr + (uintptr_t) all[i].path.ptr;
    }
    if (l.count > 0)
        qsort(all, l.count, sizeof *all, sessions_first ? by_session : by_path);
    for (uint32_t i = 0; i < l.count; i++) {
        const struct watched *w = &all[i];

        if (!zk_lists_path(c, &names, w->path)) continue;
        const bool same_path = last != NULL && bytes_equal(last->path, w->path);
        const bool same_session = last != NULL && last->session == w->session;

        last = w;
        if (same_path && same_session) continue;
        if (sessions_first) {
            if (!same_session) buf_printf(out, "0x%016" PRIx64 "\n", w->session);
            buf_printf(out, "\t%.*s\n", (int) w->path.len, w->path.ptr);
        } else {
            if (!same_path) buf_printf(out, "%.*s\n", (int) w->path.len, w->path.ptr);
            buf_printf(out, "\t0x%016" PRIx64 "\n", w->session);
        }
    }
    buf_printf(out, "\n");
    zk_end_listing(out, &names);
    buf_fini(&l.items);
    buf_fini(&l.paths);
}
