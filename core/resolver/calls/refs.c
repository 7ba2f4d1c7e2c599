#include "core/resolver/calls/refs.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/base/hash.h"
#include "core/session/session.h"
#include "core/tree/op.h"
#include "core/tree/path.h"

uint64_t number_at_end(struct bytes data)
{
    enum { DIGITS_MAX = 18 };
    uint64_t number = 0, unit = 1;

    for (size_t i = 1; i <= data.len; i++, unit *= 10) {
        const uint8_t digit = data.ptr[data.len - i];

        if (digit < '0' || digit > '9') break;
        if (i > DIGITS_MAX) return 0;
        number += unit * (uint64_t) (digit - '0');
    }
    return number;
}

/* --- nodes --- */

struct ref_node *ref_node_find(const struct resolver *r, struct bytes path)
{
    const uint64_t hash = hash_keyed(path, r->seed);

    for (struct table_link *at = table_chain(&r->calls->ref_nodes, hash); at != NULL;
         at = at->next) {
        struct ref_node *node = CONTAINER_OF(at, struct ref_node, link);

        if (at->hash == hash && bytes_equal(node->path, path)) return node;
    }
    return NULL;
}

static struct ref_node *ref_node_make(struct resolver *r, struct bytes path)
{
    struct ref_node *node = ref_node_find(r, path);

    if (node != NULL) return node;
    node = mem_alloc(sizeof *node + path.len);
    *node = (struct ref_node){ .path = bytes_of(node + 1, path.len) };
    memcpy(node + 1, path.ptr, path.len);
    list_init(&node->refs);
    list_init(&node->children);
    table_add(&r->calls->ref_nodes, &node->link, hash_keyed(path, r->seed));
    return node;
}

static void ref_node_release(struct resolver *r, struct ref_node *node)
{
    if (!list_empty(&node->refs) || !list_empty(&node->children)) return;
    table_remove(&r->calls->ref_nodes, &node->link);
    free(node);
}

/* --- references --- */

static struct call_ref *ref_add(struct resolver *r, struct parked_call *c,
                                struct bytes path, const struct node *n)
{
    struct ref_node *node = ref_node_make(r, path);
    struct call_ref *p = mem_alloc(sizeof *p);

    if (list_empty(&node->refs)) {
        node->parent = ref_node_make(r, path_parent(path));
        list_push(&node->parent->children, &node->by_parent);
    }
    node->owner = n->owner;
    node->weight = number_at_end(n->data);
    *p = (struct call_ref){
        .node = node, .call = c, .token = n->czxid, .is_leased = n->life == NODE_LEASED
    };
    list_push(&node->refs, &p->by_node);
    list_push(&c->refs, &p->by_call);
    return p;
}

static void ref_drop(struct resolver *r, struct call_ref *p)
{
    struct ref_node *node = p->node;

    list_remove(&p->by_node);
    list_remove(&p->by_call);
    free(p);
    if (!list_empty(&node->refs)) return;
    list_remove(&node->by_parent);
    ref_node_release(r, node->parent);
    ref_node_release(r, node);
}

size_t refs_bytes(const struct request *q)
{
    return q->wants_count * (sizeof(struct call_ref) + 2 * sizeof(struct ref_node)) +
           2 * q->wants.len;
}

void refs_add_guards(struct resolver *r, struct parked_call *c, const struct request *q)
{
    struct want w;
    struct node n;

    for (struct call_guards each = call_guards_of(q); call_guards_next(&each, &w);) {
        if (path_check_long(w.path) != 0 || path_is_root(w.path) ||
            !node_read(&r->pending.view, w.path, &n) || n.czxid != w.token)
            continue;
        struct call_ref *p = ref_add(r, c, w.path, &n);

        p->role = each.role;
        p->guard = each.count - 1;
    }
}

/* A node is the place of at most one call, and that reference is its first. */
const struct parked_call *ref_node_waiter(const struct ref_node *node)
{
    if (node == NULL || list_empty(&node->refs)) return NULL;
    const struct call_ref *first = LIST_FIRST(&node->refs, struct call_ref, by_node);

    return first->is_place ? first->call : NULL;
}

void refs_add_place(struct resolver *r, struct parked_call *c, struct bytes path,
                    const struct node *n)
{
    if (ref_node_waiter(ref_node_find(r, path)) != NULL) return;
    struct call_ref *p = ref_add(r, c, path, n);

    p->is_place = true;
    list_remove(&p->by_node);
    list_push(p->node->refs.next, &p->by_node);
}

void refs_drop(struct resolver *r, struct parked_call *c)
{
    LIST_EACH_SAFE(at, after, &c->refs)
    {
        ref_drop(r, CONTAINER_OF(at, struct call_ref, by_call));
    }
}

/* --- checks --- */

static bool was_released(const struct parked_call *c, uint32_t guard)
{
    return guard / 8 < c->released_len && (c->released[guard / 8] >> guard % 8 & 1) != 0;
}

static void note_release(struct parked_call *c, uint32_t guard)
{
    if (c->released_len <= guard / 8) c->released = mem_grow(c->released, guard / 8 + 1);
    while (c->released_len <= guard / 8) c->released[c->released_len++] = 0;
    c->released[guard / 8] |= (uint8_t) (1 << guard % 8);
    c->has_unrecorded_release = true;
}

static bool grant_passes(struct resolver *r, const struct parked_call *c, struct bytes path,
                         uint64_t token)
{
    const int code = tx_guard(&r->tx, path, token);

    if (tx_gives_way(&r->tx) || is_put_off(r)) return false;
    if (code != 0) txn_refuse(r, &c->asker, code, path, -1);
    return code == 0;
}

static bool fence_passes(struct resolver *r, const struct parked_call *c,
                         const struct request *q)
{
    struct want w;

    for (struct call_guards each = call_guards_of(q); call_guards_next(&each, &w);) {
        if (each.role == GUARD_FENCE && !was_released(c, each.count - 1) &&
            !grant_passes(r, c, w.path, w.token))
            return false;
    }
    return true;
}

bool refs_pass(struct resolver *r, const struct parked_call *c, const struct request *q)
{
    if (!c->waits) return fence_passes(r, c, q);
    LIST_EACH(at, &c->refs)
    {
        const struct call_ref *p = CONTAINER_OF(at, struct call_ref, by_call);

        if (!p->is_place && p->role >= GUARD_HOLDING &&
            !grant_passes(r, c, p->node->path, p->token))
            return false;
    }
    return true;
}

/* --- deletions --- */

/* A call cannot be woken within its own transaction. */
static void wake(struct resolver *r, struct parked_call *c, const struct txn *t)
{
    if (c->asker.session != t->session || c->asker.seq != t->seq) call_ready(r, c);
}

static void ref_follow(struct resolver *r, struct call_ref *p, const struct txn *t,
                       bool is_release)
{
    struct parked_call *c = p->call;

    if (!p->is_place && (!is_release || p->role < GUARD_HOLDING)) {
        p->is_lost = true;
        wake(r, c, t); /* the run fails */
        return;
    }
    if (!p->is_place && p->role == GUARD_FENCE) {
        note_release(c, p->guard);
        wake(r, c, t); /* the run updates the record */
    }
    if (p->is_leased) call_note_wait(r, c); /* its limit no longer exempts a cycle */
    ref_drop(r, p);
}

static void node_follow(struct resolver *r, struct ref_node *node, const struct txn *t)
{
    struct session s;
    const bool is_release = node->owner != 0 && node->owner == t->session &&
                            session_read(&r->pending.view, node->owner, &s);

    /* The node is freed with its last reference. */
    for (struct list *at = node->refs.next, *last = node->refs.prev, *after; at != NULL;
         at = after) {
        struct call_ref *p = CONTAINER_OF(at, struct call_ref, by_node);

        after = at == last ? NULL : at->next;
        if (!p->is_lost) ref_follow(r, p, t, is_release);
    }
}

void refs_follow(struct resolver *r, const struct txn *t)
{
    struct reader ops = reader_of(t->ops);
    struct op op;

    while (r->calls->ref_nodes.count > 0 && reader_left(&ops) > 0) {
        CHECK(op_decode_valid(&ops, &op) == 0);
        struct ref_node *node = op.kind == OP_DELETE ? ref_node_find(r, op.path) : NULL;

        if (node != NULL && !list_empty(&node->refs)) node_follow(r, node, t);
    }
}
