#include "cli/backup/past_nodes.h"

#include "cli/common/clock.h"
#include "core/tree/path.h"
#include "core/tree/transient.h"

#define ZOOKEEPER_OWN BYTES_LIT("/zookeeper")

static uint64_t ttl_of(const struct node *n)
{
    return n->life == NODE_TTL ? n->life_ms : 0;
}

static bool belongs_to_session(const struct node *n)
{
    return n->owner != 0 || import_is_lock_delay(n->data, ttl_of(n), n->children);
}

/* A directory stays marked as transient even if a client stores a persistent node below it, so
 * its descendants must be checked. */
static bool has_lasting_node(struct kv_view *v, struct bytes top)
{
    struct tree_walk walk;
    struct node n;
    bool found = false;

    tree_walk_init(&walk, v, top, BYTES_LIT(""));
    while (!found && tree_walk_down(&walk, true, &n))
        found = !node_is_transient(&n) && !belongs_to_session(&n);
    tree_walk_fini(&walk);
    return found;
}

static bool has_expired(const struct machine *m, const struct node *n)
{
    const int64_t left_ms = (int64_t) n->expires - (int64_t) m->clock_ms;

    return n->life == NODE_TTL && n->expires != 0 &&
           m->time_ms + left_ms < (int64_t) clock_utc_ms();
}

static enum import_use use_of(const struct past_nodes *p, struct bytes path,
                              const struct node *n)
{
    if (path_is_root(p->state->top) && bytes_equal(path, ZOOKEEPER_OWN)) return IMPORT_LEFT;
    if (path_is_reserved(path) || belongs_to_session(n)) return IMPORT_LEFT;
    if (node_is_transient(n) && !has_lasting_node(p->walk.view, path)) return IMPORT_LEFT;
    return has_expired(&p->state->machine, n) ? IMPORT_IF_EXISTS : IMPORT_WANTED;
}

bool past_nodes_next(void *ctx, struct import_node *node)
{
    struct past_nodes *p = ctx;
    struct node n;

    if (!tree_walk_down(&p->walk, p->descends, &n)) return false;
    const struct bytes path = buf_bytes(&p->walk.path);
    const struct node_acl acl = legacy_acls_resolve(&p->acls, path, &n);

    *node = (struct import_node){ .path = path,
                                  .data = n.data,
                                  .ttl_ms = ttl_of(&n),
                                  .container = node_is_container(&n),
                                  .use = use_of(p, path, &n),
                                  .acl = acl.list,
                                  .version = n.version,
                                  .aversion = acl.version,
                                  .ctime = n.ctime,
                                  .mtime = n.mtime,
                                  .sequence = n.created,
                                  .children = n.children };
    p->descends = node->use != IMPORT_LEFT;
    return true;
}

void past_nodes_init(struct past_nodes *p, struct past_state *state)
{
    struct kv_view *v = &state->file.changes.view;

    *p = (struct past_nodes){ .state = state };
    tree_walk_init(&p->walk, v, state->top, BYTES_LIT(""));
    legacy_acls_init(&p->acls, v);
}

void past_nodes_fini(struct past_nodes *p)
{
    tree_walk_fini(&p->walk);
    legacy_acls_fini(&p->acls);
}
