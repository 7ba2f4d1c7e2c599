#include "core/server/clients/read_auth.h"

#include "core/access/requirement.h"
#include "core/tree/path.h"
#include "core/tree/visibility.h"

static struct queries *queries_of(const struct conn *c)
{
    return driver_queries(c->service->driver);
}

struct permission_request *conn_authorize(const struct conn *c)
{
    return queries_ask(queries_of(c), c->who.key, (struct bytes){ 0 });
}

void read_denial_text(struct buf *out, struct bytes path)
{
    buf_clear(out);
    buf_put_text(out, "not_permitted: ");
    requirement_put(out, requirement_of(PERMISSION_READ, path));
    buf_put_u8(out, '\0');
}

bool conn_is_known(const struct conn *c)
{
    struct queries *q = queries_of(c);

    /* In permissive mode, a client does not need to authenticate. */
    return q->permissions.mode != ACCESS_CLOSED ||
           permissions_known(&q->permissions, q->machine->tally.access_zxid, c->who.key);
}

bool conn_is_granted(const struct conn *c, enum cluster_permission permission)
{
    struct queries *q = queries_of(c);

    return permissions_grant(&q->permissions, q->machine->tally.access_zxid, c->who.key,
                             permission);
}

bool conn_require(const struct conn *c, enum cluster_permission permission)
{
    struct queries *q = queries_of(c);

    return permissions_require(&q->permissions, q->machine->tally.access_zxid, c->who.key,
                               permission);
}

bool conn_deploys(const struct conn *c)
{
    struct queries *q = queries_of(c);
    const uint64_t changed = q->machine->tally.access_zxid;
    const struct rules *rules =
        permissions_of_user(&q->permissions, changed, bytes_str(c->who.name));

    return rules != NULL && rules_deploy_some(rules) && conn_is_known(c);
}

struct recipe_viewer conn_recipe_viewer(const struct conn *c)
{
    struct queries *q = queries_of(c);

    return viewer_of(&q->permissions, q->machine->tally.access_zxid, c->who.key);
}

struct bytes conn_limited_user(const struct conn *c)
{
    struct queries *q = queries_of(c);

    return permissions_limited_user(&q->permissions, q->machine->tally.access_zxid,
                                    c->who.key);
}

uint64_t conn_permissions_since(const struct conn *c)
{
    struct queries *q = queries_of(c);

    return permissions_since(&q->permissions, q->machine->tally.access_zxid, c->who.key);
}

uint64_t conn_rules_compilation(const struct conn *c)
{
    struct queries *q = queries_of(c);

    return permissions_compilation(&q->permissions, q->machine->tally.access_zxid,
                                   c->who.key);
}

bool conn_rules_are_compiled(const struct conn *c)
{
    struct queries *q = queries_of(c);

    return permissions_are_compiled(&q->permissions, q->machine->tally.access_zxid,
                                    c->who.key);
}

bool hidden_is(struct hidden *h, struct bytes path, bool name_only)
{
    const struct permission_request *who = h->who;

    if (who == NULL || who->only_notes) return false;
    const bool hidden =
        name_only ? who->hides(who, path) : !rules_let(who, PERMISSION_READ, path);
    h->count += hidden;
    return hidden;
}

struct hidden_names hidden_names_of(const struct conn *c, struct bytes parent)
{
    struct hidden_names h = { .hidden = { .who = conn_authorize(c) } };

    if (h.hidden.who == NULL) return h;
    h.rules = permissions_rules(&queries_of(c)->permissions);
    if (parent.len > 1) buf_put_bytes_raw(&h.path, parent);
    for (size_t i = 0; i < h.path.len; i++) h.depth += h.path.ptr[i] == '/';
    buf_put_u8(&h.path, '/');
    h.parent_len = h.path.len;
    return h;
}

bool hidden_names_have(struct hidden_names *h, struct bytes name)
{
    if (h->hidden.who == NULL) return false;
    h->path.len = h->parent_len;
    buf_put_bytes_raw(&h->path, name);
    const struct bytes path = buf_bytes(&h->path);

    if (h->rules == NULL || path_is_reserved(path) ||
        rules_name_part(h->rules, h->depth, name))
        return hidden_is(&h->hidden, path, true);
    if (h->knows_others) h->hidden.count += h->hides_others;
    else h->hides_others = hidden_is(&h->hidden, path, true);
    h->knows_others = true;
    return h->hides_others;
}
