/* backlog.c -- holds acquisitions back, because a server lets a session keep only SESSION_CALLS_MAX
 * calls waiting. Identical acquisitions form a group and are sent in order. One contended lock leaves
 * room for other locks, and all of them leave room for a holder that needs a second lock to finish. */
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"
#include "core/client/asking.h"

enum {
    IDENTICAL_MAX = SESSION_CALLS_MAX / 2, /* beyond so many, one waits behind its group */
    OUTERMOST_MAX =
        SESSION_CALLS_MAX / 8 * 7, /* and beyond so many, all wait unless nested */
};

struct backlog_group {
    struct table_link by_hash;
    uint64_t hash; /* of the function and its arguments */
    size_t admitted;
    struct list held_back; /* struct asking */
    struct list link;      /* of the backlog's `blocked`, while `held_back` is not empty */
};

static struct backlog_group *group_of(struct acquire_backlog *b, struct bytes params)
{
    const uint64_t hash = hash_bytes(params, 0);
    struct table_link *at = b->groups.count == 0 ? NULL : table_chain(&b->groups, hash);
    struct backlog_group *g;

    for (; at != NULL; at = at->next) {
        g = CONTAINER_OF(at, struct backlog_group, by_hash);
        if (g->hash == hash) return g;
    }
    g = mem_alloc(sizeof *g);
    *g = (struct backlog_group){ .hash = hash };
    list_init(&g->held_back);
    list_init(&g->link);
    table_add(&b->groups, &g->by_hash, hash);
    return g;
}

static bool has_room(const struct acquire_backlog *b, const struct backlog_group *g)
{
    return b->admitted < (g->admitted > 0 ? IDENTICAL_MAX : OUTERMOST_MAX);
}

static void admit(struct acquire_backlog *b, struct backlog_group *g)
{
    g->admitted++;
    b->admitted++;
}

bool backlog_admit(struct asking *a)
{
    struct acquire_backlog *b = &a->client->backlog;
    struct backlog_group *g = a->group = group_of(b, buf_bytes(&a->params));
    const bool is_nested = (a->grant.flags & TL_NESTED) != 0;

    if ((list_empty(&g->held_back) && has_room(b, g)) || (is_nested && g->admitted == 0)) {
        admit(b, g);
        return true;
    }
    if (list_empty(&g->held_back)) list_push(&b->blocked, &g->link);
    list_push(&g->held_back, &a->backlog_link);
    return false;
}

static void unblock(struct backlog_group *g, struct asking *a)
{
    list_remove(&a->backlog_link);
    if (list_empty(&g->held_back)) list_remove(&g->link);
}

/* The time in the client counts toward the call's wait limit. */
static void send_next(struct acquire_backlog *b, struct backlog_group *g)
{
    struct asking *a = LIST_FIRST(&g->held_back, struct asking, backlog_link);
    const uint64_t waited_ms = client_now_ms() - a->began_ms, wait_ms = a->request.wait_ms;

    unblock(g, a);
    admit(b, g);
    if (wait_ms != 0) a->request.wait_ms = wait_ms > waited_ms ? wait_ms - waited_ms : 1;
    a->began_ms += waited_ms;
    asking_send(a);
}

/* A group whose last call has ended keeps its place, because a nested call may be next in it. */
void backlog_leave(struct asking *a)
{
    struct acquire_backlog *b = &a->client->backlog;
    struct backlog_group *g = a->group;
    const bool was_admitted = list_empty(&a->backlog_link);

    if (g == NULL) return;
    if (was_admitted) {
        g->admitted--;
        b->admitted--;
    } else {
        unblock(g, a);
    }
    if (!list_empty(&g->held_back) || !list_empty(&b->blocked)) turn_wake(a->client);
    if (g->admitted > 0) return;
    if (list_empty(&g->held_back)) {
        table_remove(&b->groups, &g->by_hash);
        free(g);
    } else if (was_admitted) {
        list_remove(&g->link);
        list_push(&b->vacated, &g->link);
    }
}

void backlog_advance(tl_client *c)
{
    struct acquire_backlog *b = &c->backlog;

    while (!list_empty(&b->vacated)) {
        struct backlog_group *g = LIST_FIRST(&b->vacated, struct backlog_group, link);

        list_remove(&g->link);
        list_push(&b->blocked, &g->link);
        send_next(b, g);
    }
    LIST_EACH_SAFE(at, after, &b->blocked)
    {
        struct backlog_group *g = CONTAINER_OF(at, struct backlog_group, link);

        if (b->admitted >= OUTERMOST_MAX) return;
        while (!list_empty(&g->held_back) && has_room(b, g)) send_next(b, g);
    }
}

void backlog_stop(tl_client *c, int code)
{
    struct acquire_backlog *b = &c->backlog;

    list_splice(&b->blocked, &b->vacated);
    while (!list_empty(&b->blocked)) {
        struct backlog_group *g = LIST_FIRST(&b->blocked, struct backlog_group, link);

        asking_stop(LIST_FIRST(&g->held_back, struct asking, backlog_link), code);
    }
}
