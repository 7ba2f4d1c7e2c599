#include "core/machine/idle_sessions.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/hash.h"

struct silence {
    struct table_link link;
    struct list in_all;
    uint64_t session, since_ms;
};

/* Session IDs are zxids, which clients cannot choose, so the hash needs no seed. */
static uint64_t hash_of(uint64_t session)
{
    return hash_u64(session, 0);
}

static struct silence *find(const struct idle_sessions *s, uint64_t session)
{
    struct table_link *at = table_chain(&s->marks, hash_of(session));

    for (; at != NULL; at = at->next) {
        struct silence *mark = CONTAINER_OF(at, struct silence, link);

        if (mark->session == session) return mark;
    }
    return NULL;
}

static void lift(struct idle_sessions *s, struct silence *mark)
{
    table_remove(&s->marks, &mark->link);
    list_remove(&mark->in_all);
    free(mark);
}

static void lift_all(struct idle_sessions *s)
{
    while (s->marks.count > 0) lift(s, LIST_FIRST(&s->all, struct silence, in_all));
    table_fini(&s->marks);
}

void idle_sessions_init(struct idle_sessions *s)
{
    *s = (struct idle_sessions){ 0 };
    list_init(&s->all);
}

void idle_sessions_fini(struct idle_sessions *s)
{
    lift_all(s);
}

void idle_sessions_move(struct idle_sessions *from, struct idle_sessions *to)
{
    CHECK(list_empty(&to->all));
    to->marks = from->marks;
    from->marks = (struct table){ 0 };
    list_splice(&to->all, &from->all);
    to->saw_reign = from->saw_reign;
    to->reign_ms = from->reign_ms;
}

void idle_sessions_new_term(struct idle_sessions *s, uint64_t clock_ms)
{
    lift_all(s); /* invariant N2 in idle_sessions.h */
    s->saw_reign = true;
    s->reign_ms = clock_ms;
}

void idle_sessions_txn(struct idle_sessions *s, const struct txn *t)
{
    struct silence *mark = find(s, t->session);

    if (mark != NULL) lift(s, mark);
    if (t->origin != 0 || t->tag == 0) return;
    mark = mem_zalloc(sizeof *mark);
    mark->session = t->session;
    mark->since_ms = t->tag - 1;
    table_add(&s->marks, &mark->link, hash_of(t->session));
    list_push(&s->all, &mark->in_all);
}

bool idle_sessions_since(const struct idle_sessions *s, uint64_t session,
                         uint64_t *since_ms)
{
    const struct silence *mark = find(s, session);

    if (mark != NULL) *since_ms = mark->since_ms;
    return mark != NULL;
}
