#include "core/server/clients/visible_events.h"

#include "core/server/clients/acl_reads.h"
#include "core/server/clients/meter.h"
#include "core/server/clients/read_auth.h"

/* The latest check of one event. A check can take microseconds if many rules have wildcards, and
 * thousands of one user's connections can get the same event. */
struct event_verdict {
    uint64_t zxid, rules;
    bool may;
    uint64_t above_zxid; /* for which the next field was set */
    bool above_may_hide;
};

static struct event_verdict *verdicts_for(struct buf *all, size_t events)
{
    while (all->len < events * sizeof(struct event_verdict))
        buf_put(all, &(struct event_verdict){ 0 }, sizeof(struct event_verdict));
    return (struct event_verdict *) (void *) all->ptr;
}

static bool may_read(struct permission_request *who, struct bytes path, uint64_t *steps)
{
    if (who == NULL) return true;
    who->steps = steps;
    const bool may = rules_let(who, PERMISSION_READ, path);

    who->steps = NULL;
    return may;
}

/* What the checks of one connection's firings in one transaction share. */
struct firing_check {
    const struct conn *conn;
    struct permission_request *who;
    uint64_t zxid, since, rules;
    bool checks_acls;
    struct bytes open; /* for acl_above_may_hide() */
    struct above {
        const struct event *event;
        enum visibility verdict;
        size_t len;
    } above; /* from conn_acl_judge_above(), for the latest event */
};

static enum visibility judge_event(const struct firing_check *k, const struct event *e,
                                   struct event_verdict *v)
{
    if (k->who != NULL && !k->who->only_notes) {
        if (k->rules == 0 || v->rules != k->rules || v->zxid != k->zxid)
            v->may = may_read(k->who, e->path, &k->conn->service->meter.steps);
        v->zxid = k->zxid;
        v->rules = k->rules;
        meter_add(k->conn, METER_PERMISSION_STEPS + e->path.len / (4 * WATCH_STEP_BYTES));
        if (!v->may) return HIDDEN_NODE;
    }
    return k->checks_acls ? conn_acl_judge(k->conn, e, k->zxid) : VISIBLE;
}

/* Once for all watches of the connection. ZooKeeper's recursive watches check only the node itself. */
static enum visibility judge_above(struct firing_check *k, const struct event *e,
                                   struct event_verdict *v, const struct watch_firing *f)
{
    if (!f->tree) return VISIBLE;
    if (k->above.event != e) {
        k->above = (struct above){ .event = e, .verdict = VISIBLE };
        if (!conn_is_bound_by_acls(k->conn)) return VISIBLE;
        if (v->above_zxid != k->zxid) {
            v->above_zxid = k->zxid;
            v->above_may_hide = acl_above_may_hide(k->conn->service, e, k->zxid, &k->open);
        }
        if (v->above_may_hide)
            k->above.verdict = conn_acl_judge_above(k->conn, e, k->zxid, &k->above.len);
    }
    return k->above.len >= f->path_len && e->path.len > f->path_len ? k->above.verdict
                                                                    : VISIBLE;
}

/* The client has lost a watch's path, a hidden event has used up its watch, or it did not see all of
 * a tree until now. A ZooKeeper client may watch any path, so it must not notice a hidden event. */
static bool needs_reload(const struct firing_check *k, const struct watch_firing *f,
                         enum visibility verdict)
{
    if (verdict == ACL_IS_LOST || (f->tree && f->since < k->since)) return true;
    return verdict == HIDDEN_NODE && (f->once || (!f->tree && resumes_watches(k->conn)));
}

static bool withholds_value(const struct conn *c, const struct event *e,
                            const struct watch_firing *f)
{
    return c->service->feed.audience == WATCH_FIRE_RUNS && f->value && e->data.len > 0 &&
           !conn_may_replay_value(c, e);
}

bool visible_events_choose(const struct conn *c, uint64_t zxid,
                           const struct changes *changes,
                           const struct watch_firing **firings, size_t *count)
{
    struct firing_check k = { .conn = c,
                              .zxid = zxid,
                              .checks_acls = conn_acl_may_hide(c, zxid) };
    struct event_verdict *verdicts =
        verdicts_for(&c->service->verdicts, changes_count(changes));
    const struct watch_firing *f = *firings;
    struct buf *chosen = &c->service->chosen;
    enum visibility of_event = VISIBLE;
    bool hides = false;

    k.who = conn_authorize(c);
    if (k.who != NULL || k.checks_acls) {
        k.since = conn_permissions_since(c);
        k.rules = conn_rules_compilation(c);
    }
    buf_clear(chosen);
    for (size_t i = 0; i < *count; i++) {
        const struct event *e = changes_at(changes, f[i].event);
        struct event_verdict *v = &verdicts[f[i].event];

        if (i == 0 || f[i].event != f[i - 1].event) of_event = judge_event(&k, e, v);
        const enum visibility verdict =
            of_event == VISIBLE ? judge_above(&k, e, v, &f[i]) : of_event;

        if (needs_reload(&k, &f[i], verdict)) return false;
        if (verdict == VISIBLE && withholds_value(c, e, &f[i])) return false;
        if (verdict == VISIBLE && hides) buf_put(chosen, &f[i], sizeof *f);
        if (verdict == HIDDEN_NODE && !hides) buf_put(chosen, f, i * sizeof *f);
        hides |= verdict == HIDDEN_NODE;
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
