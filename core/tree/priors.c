#include "core/tree/priors.h"

#include "core/base/check.h"
#include "core/base/cursor.h"
#include "core/tree/acl_access.h"
#include "core/tree/path.h"

enum { KEPT_BYTES = 64 << 10 };

void priors_fini(struct priors *p)
{
    buf_fini(&p->all);
}

void priors_clear(struct priors *p)
{
    if (p->all.cap > KEPT_BYTES) buf_fini(&p->all);
    buf_clear(&p->all);
    p->erasure = (struct bytes){ 0 };
}

bool node_has_history(struct bytes path, const struct node *n)
{
    if (n->owner != 0 || n->life == NODE_TRANSIENT || n->life == NODE_ATTACHED)
        return false;
    return !path_is_reserved(path) && !path_is_within(path, BYTES_LIT("/zookeeper"));
}

static void append(struct priors *p, struct kv_view *v, const struct op *op,
                   const struct node *n)
{
    const bool replaces = op->kind == OP_SET || op->kind == OP_DELETE;
    struct prior prior = { op->kind, op->path, op->data, *n,
                           replaces && p->all.len > PRIORS_BYTES_MAX };

    if (replaces && !prior.lacks_data) CHECK(node_load_data(v, op->path, &prior.node));
    else prior.node.data = (struct bytes){ 0 };
    if (n->acl.len > 0 && op->kind != OP_DELETE && !acl_is_private(n->acl))
        prior.node.acl.len = 0;
    uint8_t *at = cursor_begin(&p->all, 0, sizeof prior + node_bytes(&prior.node));

    at = cursor_raw(at, bytes_of(&prior, sizeof prior));
    cursor_end(&p->all, cursor_raw(cursor_raw(at, prior.node.acl), prior.node.data));
}

void priors_add(struct priors *p, struct kv_view *v, const struct op *op,
                const struct node *n)
{
    if (!node_has_history(op->path, n)) {
        if (op->kind == OP_CREATE && bytes_equal(op->path, BYTES_LIT(ERASURE_PATH)))
            p->erasure = op->data;
    } else {
        append(p, v, op, n);
    }
}

bool priors_next(struct reader *r, struct prior *prior)
{
    if (r->at == r->end) return false;
    memcpy(prior, r->at, sizeof *prior);
    prior->node.acl.ptr = r->at + sizeof *prior;
    r->at = prior->node.acl.ptr + prior->node.acl.len;
    if (prior->node.data.ptr != NULL) prior->node.data.ptr = r->at;
    r->at += prior->node.data.len;
    return true;
}
