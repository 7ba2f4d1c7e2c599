#include "core/server/clients/history_reads.h"

#include "core/base/errors.h"
#include "core/tree/acl_access.h"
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

static bool admits(struct acl_subject subject, struct bytes path, struct bytes acl)
{
    uint64_t steps = 0;

    return acl_admits(subject, path, acl, ACL_READ, &steps);
}

/* As in a listing, a private directory hides the names below it. */
static bool passes_current_acls(struct kv_view *view, struct acl_subject subject,
                                struct bytes top, struct bytes path)
{
    struct node n;

    for (;; path = path_parent(path)) {
        if (node_read_head(view, path, &n) && !admits(subject, path, n.acl)) return false;
        if (path.len <= top.len) return true;
    }
}

bool history_read_shows(struct service *s, const struct history_read *read,
                        const struct history_record *r)
{
    struct queries *q = driver_queries(s->driver);
    const struct bytes top = read->query.search.path;
    /* A gap has the search's path, and the erasure of an ancestor is shown with it. */
    const struct bytes path = r->path.len < top.len ? top : r->path;
    struct acl_subject subject = { .is_anonymous = permissions_is_anonymous(
                                       &q->permissions, q->machine->tally.access_zxid,
                                       read->key) };
    const struct permission_request *who = queries_ask(q, read->key, (struct bytes){ 0 });

    subject.who = who;
    if (r->kind == RECORD_GAP || (who == NULL && !subject.is_anonymous)) return true;
    if (who != NULL && !who->only_notes && !who->may(who, PERMISSION_READ, path))
        return false;
    return admits(subject, path, r->acl) &&
           passes_current_acls(driver_view(s->driver), subject, top, path);
}

const char *history_kind_name(enum record_kind kind)
{
    static const char *const names[] = {
        [RECORD_CREATE] = "create",       [RECORD_SET] = "set",
        [RECORD_DELETE] = "delete",       [RECORD_ACL] = "acl",
        [RECORD_FORGOTTEN] = "forgotten", [RECORD_ERASED] = "erased",
        [RECORD_ERASED_TREE] = "erased",  [RECORD_GAP] = "gap",
        [RECORD_TREE_ACL] = "acl",
    };

    return names[kind];
}
