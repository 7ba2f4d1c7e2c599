#include "core/server/clients/history_reads.h"

#include "core/base/errors.h"
#include "core/server/clients/acl_reads.h"
#include "core/tree/path.h"

static bool has_room(const struct service *s, uint64_t key)
{
    unsigned all = 0, own = 0;

    LIST_EACH(at, &s->history_reads)
    {
        all++;
        own += CONTAINER_OF(at, struct history_read, member)->key == key;
    }
    return all < HISTORY_READS_MAX && own < HISTORY_READS_OF_KEY_MAX;
}

static uint64_t state_time_ms(const struct service *s)
{
    return (uint64_t) driver_queries(s->driver)->machine->time_ms;
}

static void reach_state(const struct service *s)
{
    history_reach(s->history, driver_view(s->driver), driver_zxid(s->driver),
                  state_time_ms(s));
}

int history_read_start(struct service *s, struct history_read *read)
{
    struct search *search = &read->query.search;

    if (s->history == NULL) return ERR_CONFIG;
    if (!has_room(s, read->key)) return ERR_BUSY;
    search->zxid = driver_zxid(s->driver);
    search->time_ms = state_time_ms(s);
    search->first_zxid = driver_first_zxid(s->driver);
    list_push(&s->history_reads, &read->member);
    reach_state(s);
    history_search(s->history, &read->query);
    return 0;
}

static void finish(struct service *s, struct history_query *q)
{
    struct history_read *read = CONTAINER_OF(q, struct history_read, query);

    list_remove(&read->member);
    read->done(s, read);
}

void history_reads_turn(struct service *s)
{
    if (!s->installing) reach_state(s);
    for (struct history_query *q; (q = history_finished(s->history)) != NULL;) finish(s, q);
}

void history_reads_cancel(struct service *s)
{
    for (struct history_query *q; (q = history_cancel(s->history)) != NULL;) finish(s, q);
}

/* This server may have missed an ACL in a later gap. Only a node that still exists shows its ACL. */
static bool may_have_missed_acl(const struct service *s, const struct history_read *read,
                                const struct history_record *r)
{
    struct node n;

    return r->kind <= RECORD_DELETE && r->zxid < read->query.gap_zxid &&
           acls_may_be_unknown(s) &&
           !(node_read_head(driver_view(s->driver), r->path, &n) && n.czxid == r->czxid);
}

enum history_sight history_read_sight(struct service *s, const struct history_read *read,
                                      const struct history_record *r)
{
    struct queries *q = driver_queries(s->driver);
    const struct bytes top = read->query.search.path;
    /* A gap has the search's path, and the erasure of an ancestor is shown with it. */
    const struct bytes path = r->path.len < top.len ? top : r->path;
    struct observer o = { .view = driver_view(s->driver),
                          .subject.is_anonymous = permissions_is_anonymous(
                              &q->permissions, q->machine->tally.access_zxid, read->key) };

    o.subject.who = queries_ask(q, read->key, (struct bytes){ 0 });
    if (r->kind == RECORD_GAP || (o.subject.who == NULL && !o.subject.is_anonymous))
        return HISTORY_SHOWS_VALUES;
    if (!rules_let(o.subject.who, PERMISSION_READ, path) ||
        !acl_admits(o.subject, path, r->acl, ACL_READ, &o.steps) ||
        visibility_walk(&o, top, path) != VISIBLE)
        return HISTORY_HIDES;
    if (may_have_missed_acl(s, read, r) &&
        !acl_admits(o.subject, path, ACL_OF_NOBODY, ACL_READ, &o.steps))
        return HISTORY_LACKS_ACL;
    return visibility_has_past(&o, path) ? HISTORY_SHOWS_VALUES : HISTORY_SHOWS_CHANGE;
}

const char *history_kind_name(const struct history_record *r)
{
    static const char *const names[] = {
        [RECORD_CREATE] = "create",       [RECORD_SET] = "set",
        [RECORD_DELETE] = "delete",       [RECORD_ACL] = "acl",
        [RECORD_FORGOTTEN] = "forgotten", [RECORD_ERASED] = "erased",
        [RECORD_ERASED_TREE] = "erased",  [RECORD_GAP] = "gap",
        [RECORD_TREE_ACL] = "acl",
    };

    return record_is_thinning(r) ? "thinned" : names[r->kind];
}
