#include "tests/sim/checks/past_values.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/base/hash.h"
#include "core/tree/priors.h"
#include "tests/lib/storage/memory_history.h"
#include "tests/sim/world/world.h"

enum { SMALL_BYTES = 12 << 10, TICK_TXNS = 16, CHECK_TXNS = 8 };

struct copy {
    uint64_t zxid;
    bool exists;
    uint64_t value; /* a hash */
    struct buf path;
};

struct past_values {
    struct memory_history history;
    struct copy *copies;
    size_t count;
    uint64_t seen;      /* the latest transaction, in any life */
    uint64_t missed;    /* the latest one that it never saw, or that a snapshot skipped */
    bool has_installed; /* since the last transaction */
};

static uint64_t hash_of(struct bytes data)
{
    return hash_bytes(data, data.ptr == NULL);
}

static struct past_values *past_values_of(struct server *n)
{
    if (n->past_values != NULL) return n->past_values;
    n->past_values = mem_zalloc(sizeof *n->past_values);
    memory_history_init(
        &n->past_values->history,
        (struct history_limits){ n->id % 2 == 0 ? SMALL_BYTES : 1 << 30, INT64_MAX });
    return n->past_values;
}

static bool is_recorded(const struct priors *priors, struct bytes path)
{
    struct prior prior;

    for (struct reader r = reader_of(buf_bytes(&priors->all)); priors_next(&r, &prior);) {
        if (bytes_equal(prior.path, path)) return true;
    }
    return false;
}

static void copy_nodes(struct past_values *p, const struct txn *t, uint64_t zxid)
{
    struct op op;
    struct node node;

    for (struct reader ops = reader_of(t->ops);
         reader_left(&ops) > 0 && op_decode_valid(&ops, &op) == 0;) {
        if (op.kind != OP_CREATE && op.kind != OP_SET && op.kind != OP_DELETE) continue;
        if (!is_recorded(t->priors, op.path)) continue;
        const bool exists = node_find(t->priors->view, op.path, &node);

        if (exists && !node_has_history(op.path, &node)) continue;
        p->copies = mem_grow(p->copies, (p->count + 1) * sizeof p->copies[0]);
        p->copies[p->count] = (struct copy){ .zxid = zxid,
                                             .exists = exists,
                                             .value = exists ? hash_of(node.data) : 0 };
        buf_put_bytes_raw(&p->copies[p->count++].path, op.path);
    }
}

static bool changes_later(const struct past_values *p, const struct copy *c)
{
    for (const struct copy *later = c + 1; later < p->copies + p->count; later++) {
        if (later->zxid > c->zxid &&
            bytes_equal(buf_bytes(&later->path), buf_bytes(&c->path)))
            return true;
    }
    return false;
}

/* `r` is the first record after the copy, or NULL. Returns what is wrong, or NULL. */
static const char *mistake(const struct past_values *p, const struct copy *c,
                           const struct history_record *r)
{
    if (r == NULL) return changes_later(p, c) ? "V1: omits a later change" : NULL;
    if (r->kind > RECORD_DELETE) {
        const bool must_know = p->history.limits.bytes > SMALL_BYTES && c->zxid > p->missed;

        return must_know ? "V2: has lost a change" : NULL;
    }
    const bool exists = r->kind != RECORD_CREATE && r->czxid <= c->zxid;

    if (exists == c->exists && (!exists || hash_of(r->old) == c->value)) return NULL;
    return "V1: gives a wrong value";
}

static void check(struct server *n, const struct copy *c, uint64_t zxid)
{
    struct past_values *p = n->past_values;
    const struct search q = { .path = buf_bytes(&c->path),
                              .zxid = zxid,
                              .kind = SEARCH_AFTER_ZXID,
                              .after = c->zxid };
    struct buf found = { 0 };
    struct history_record r;

    (void) memory_history_search(&p->history, &q, &found);
    struct reader all = reader_of(buf_bytes(&found));
    const char *why =
        mistake(p, c, record_peek(&all, &r) && record_decode_rest(&r) ? &r : NULL);

    buf_fini(&found);
    if (why != NULL) {
        broken(n->world, "node %u's history of %.*s after zxid %" PRIu64 ": %s", n->id,
               (int) c->path.len, (const char *) c->path.ptr, c->zxid, why);
    }
}

/* Its choices come from the zxid, so that they do not change the world's random numbers. */
void past_values_txn(struct server *n, const struct txn *t, uint64_t zxid)
{
    if (n->differs || n->dying) return;
    struct past_values *p = past_values_of(n);
    const uint64_t choice = hash_u64(zxid, n->id);

    (void) recorder_add(&p->history.recorder, t, zxid);
    if ((zxid > p->seen + 1 || p->has_installed) && zxid > p->missed) p->missed = zxid - 1;
    p->has_installed = false;
    if (zxid > p->seen) copy_nodes(p, t, zxid);
    if (zxid > p->seen) p->seen = zxid;
    if (choice % TICK_TXNS == 0) memory_history_store(&p->history, false);
    if (choice % 2 == 0) (void) memory_history_maintain(&p->history, 0);
    if ((choice >> 8) % CHECK_TXNS == 0 && p->count > 0 && zxid == p->seen)
        check(n, &p->copies[(choice >> 16) % p->count], zxid);
}

void past_values_flush(struct server *n)
{
    if (n->past_values != NULL) memory_history_before_flush(&n->past_values->history);
}

/* The snapshot may skip transactions whose records a crash took, and which the log would have replayed. */
void past_values_install(struct server *n)
{
    past_values_flush(n);
    if (n->past_values != NULL) n->past_values->has_installed = true;
}

void past_values_crash(struct server *n)
{
    if (n->past_values != NULL) memory_history_restart(&n->past_values->history);
}

void past_values_free(struct server *n)
{
    struct past_values *p = n->past_values;

    if (p == NULL) return;
    memory_history_fini(&p->history);
    for (size_t i = 0; i < p->count; i++) buf_fini(&p->copies[i].path);
    free(p->copies);
    free(p);
    n->past_values = NULL;
}
