#include "core/server/clients/visible_events.h"

#include "core/server/clients/acl_reads.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"

/* The latest check of one event. A check can take microseconds if many rules have wildcards, and
 * thousands of one user's connections can get the same event. */
struct event_verdict {
    uint64_t zxid, rules;
    bool may;
};

static struct event_verdict *verdicts_for(struct buf *all, size_t events)
{
    while (all->len < events * sizeof(struct event_verdict))
        buf_put(all, &(struct event_verdict){ 0 }, sizeof(struct event_verdict));
    return (struct event_verdict *) (void *) all->ptr;
}

static bool may_read(struct permission_request *who, struct bytes path, uint64_t *steps)
{
    if (who == NULL || who->only_notes) return true;
    who->steps = steps;
    const bool may = who->may(who, PERMISSION_READ, path);

    who->steps = NULL;
    return may;
}

/* The firings of the first event. Returns their number, or 0 if the client must reload: it has
 * lost a watch's path, a hidden event has used up its watch, or it did not see all of a tree until now. */
static size_t firings_check(const struct conn *c, const struct watch_firing *f,
                            size_t count, uint64_t since, bool may)
{
    size_t i = 0;

    for (; i < count && f[i].event == f->event; i++) {
        if (f[i].tree && f[i].since < since) return 0;
        /* A ZooKeeper client may watch any path, so it must not notice a hidden event. */
        if (!may && (f[i].once || (!f[i].tree && resumes_watches(c)))) return 0;
    }
    return i;
}

bool visible_events_choose(const struct conn *c, uint64_t zxid,
                           const struct changes *changes,
                           const struct watch_firing **firings, size_t *count)
{
    const bool checks_acls = conn_acl_may_hide(c, zxid);
    struct permission_request *who = conn_authorize(c);

    if (who == NULL && !checks_acls) return true;
    const uint64_t since = conn_permissions_since(c), rules = conn_rules_compilation(c);
    struct event_verdict *verdicts =
        verdicts_for(&c->service->verdicts, changes_count(changes));
    const struct watch_firing *f = *firings;
    struct buf *chosen = &c->service->chosen;
    bool hides = false;

    buf_clear(chosen);
    for (size_t i = 0, same; i < *count; i += same) {
        const struct bytes path = changes_at(changes, f[i].event)->path;
        struct event_verdict *v = &verdicts[f[i].event];

        if (rules == 0 || v->rules != rules || v->zxid != zxid)
            *v = (struct event_verdict){ zxid, rules,
                                         may_read(who, path, &c->service->meter.steps) };
        const enum acl_verdict acl =
            checks_acls && v->may ? conn_acl_judge(c, changes_at(changes, f[i].event), zxid)
                                  : ACL_SHOWS;
        const bool may = v->may && acl == ACL_SHOWS;

        if (acl == ACL_UNKNOWN) return false;
        if (who != NULL && !who->only_notes)
            meter_add(c, METER_PERMISSION_STEPS + path.len / (4 * WATCH_STEP_BYTES));
        same = firings_check(c, &f[i], *count - i, since, may);
        if (same == 0) return false;
        if (may && hides) buf_put(chosen, &f[i], same * sizeof *f);
        if (!may && !hides) buf_put(chosen, f, i * sizeof *f);
        hides |= !may;
    }
    if (!hides) return true;
    *firings = (const struct watch_firing *) (const void *) chosen->ptr;
    *count = chosen->len / sizeof *f;
    return true;
}

bool visible_events_skip(struct conn *c, struct bytes path)
{
    return !may_read(conn_authorize(c), path, &c->service->meter.steps);
}
