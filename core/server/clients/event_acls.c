#include "core/server/clients/event_acls.h"

#include <stdlib.h>

#include "core/tree/acl_access.h"

struct event_acl_entry {
    uint64_t zxid;
    uint32_t event;
    uint32_t acl_at, acl_len;
};

/* A node that the transaction deleted counts, even if a new node now has its path. */
static struct bytes present_acl(const struct service *s, const struct event *e)
{
    struct node n;

    if (deletions_find(&driver_queries(s->driver)->machine->deletions, e->path, &n) ||
        node_read_head(driver_view(s->driver), e->path, &n))
        return n.acl;
    return (struct bytes){ 0 };
}

static struct bytes acl_of(const struct event_acl_generation *g,
                           const struct event_acl_entry *e)
{
    return bytes_of(g->acls.ptr + e->acl_at, e->acl_len);
}

static int compare_entries(const void *first, const void *second)
{
    const struct event_acl_entry *a = first, *b = second;

    if (a->zxid != b->zxid) return a->zxid < b->zxid ? -1 : 1;
    return (a->event > b->event) - (a->event < b->event);
}

static struct bytes kept_acl(const struct event_acl_generation *g,
                             const struct event_acl_entry *key)
{
    const size_t count = g->entries.len / sizeof *key;
    const struct event_acl_entry *found =
        count == 0 ? NULL
                   : bsearch(key, g->entries.ptr, count, sizeof *key, compare_entries);

    if (found == NULL) return (struct bytes){ 0 };
    return acl_of(g, found);
}

struct bytes event_acl(const struct service *s, const struct event *e, uint64_t zxid)
{
    if (zxid > driver_tally(s->driver)->private_zxid) return (struct bytes){ 0 };
    if (s->feed.audience == WATCH_FIRE_LIVE) return present_acl(s, e);
    const struct event_acl_entry key = {
        .zxid = zxid, .event = (uint32_t) (e - changes_at(&s->feed.changes, 0))
    };
    const struct bytes acl = kept_acl(&s->event_acls.newer, &key);

    return acl.len > 0 ? acl : kept_acl(&s->event_acls.older, &key);
}

static void generation_clear(struct event_acl_generation *g)
{
    buf_fini(&g->entries);
    buf_fini(&g->acls);
}

void event_acls_clear(struct event_acls *all)
{
    generation_clear(&all->older);
    generation_clear(&all->newer);
}

static void make_room(struct event_acls *all)
{
    if (all->newer.entries.len + all->newer.acls.len < EVENT_ACLS_BYTES_MAX / 2) return;
    if (all->older.entries.len > 0) all->lost_zxid = all->older.zxid;
    generation_clear(&all->older);
    all->older = all->newer;
    all->newer = (struct event_acl_generation){ 0 };
}

/* Neighboring events mostly have the same ACL, and then share a copy. */
static void add(struct event_acl_generation *g, struct event_acl_entry e, struct bytes acl)
{
    const bool repeats =
        g->acls.len >= acl.len &&
        bytes_equal(bytes_of(g->acls.ptr + g->acls.len - acl.len, acl.len), acl);

    if (!repeats) buf_put_bytes_raw(&g->acls, acl);
    e.acl_at = (uint32_t) (g->acls.len - acl.len);
    e.acl_len = (uint32_t) acl.len;
    buf_put(&g->entries, &e, sizeof e);
    g->zxid = e.zxid;
}

void event_acls_keep(struct service *s, uint64_t zxid)
{
    struct event_acls *all = &s->event_acls;

    if (s->feed.behind_count == 0) {
        if (all->newer.entries.len > 0) event_acls_clear(all);
        return;
    }
    if (driver_tally(s->driver)->private_zxid != zxid) return;
    for (uint32_t i = 0; i < changes_count(&s->feed.changes); i++) {
        const struct bytes acl = present_acl(s, changes_at(&s->feed.changes, i));

        if (acl.len == 0 || !acl_is_private(acl)) continue;
        make_room(all);
        add(&all->newer, (struct event_acl_entry){ .zxid = zxid, .event = i }, acl);
    }
}
