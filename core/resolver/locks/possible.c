/* possible.c -- finds cycles of sessions, each of which waits for a lock that the next one holds. */
#include "core/resolver/locks/deadlocks.h"
#include "core/resolver/locks/waits.h"
#include "core/tree/path.h"

enum {
    DEPTH_MAX = 128,
    OWN_AGE_MS = 5000, /* the threads of one session often wait for each other */
    PAUSE_MS = 500,
};
#define FINISHED SIZE_MAX /* as a lock's slot, which is otherwise its depth */

struct cycle_search {
    struct resolver *r;
    uint64_t steps;
    struct hop {
        const struct parked_call *call; /* of a holder of the lock at this depth */
        const struct known_lock *awaited;
    } hops[DEPTH_MAX];
    uint64_t logged[DEADLOCKS_KEPT];
};

static bool is_listed(const uint64_t ids[DEADLOCKS_KEPT], uint64_t id)
{
    for (size_t i = 0; i < DEADLOCKS_KEPT; i++) {
        if (ids[i] == id) return true;
    }
    return false;
}

static void note_cycle(struct cycle_search *s, size_t first, size_t last)
{
    struct locks *all = s->r->locks;
    struct deadlock_row row = { 0 };
    const struct parked_call *youngest = s->hops[first].call;

    for (size_t i = first; i <= last; i++) {
        deadlock_add_step(&row, s->hops[i].call->asker.session, s->hops[i].awaited->path);
        if (s->hops[i].call->order > youngest->order) youngest = s->hops[i].call;
    }
    if (first == last && wait_age_ms(s->r, youngest) < OWN_AGE_MS) return;
    all->totals.possible_deadlocks++;
    if (all->possible_count == DEADLOCKS_KEPT) return;
    struct deadlock *d = &all->possible[all->possible_count++];

    row.since_ms = youngest->since_ms;
    deadlock_store(d, &row, youngest->order);
    d->is_taken = is_listed(s->logged, d->id);
}

/* Standby candidates and idle workers wait by design. */
static bool is_standby(const struct request *q)
{
    return request_calls(q, "election", "campaign") ||
           bytes_equal(q->recipe, BYTES_LIT("queue"));
}

static void visit(struct cycle_search *s, struct known_lock *l, size_t depth,
                  uint64_t reserver);

/* A free lock can be reserved by a call that waits for further locks. Returns the session ahead of `c`. */
static uint64_t reserver_of(struct cycle_search *s, const struct known_lock *l,
                            const struct parked_call *c)
{
    enum { READ_STEPS = 100 };
    struct reader nodes = reader_of(buf_bytes(&c->until_gone));
    struct node n;

    if (l->grant_count > 0 || reader_left(&nodes) == 0) return 0;
    const struct bytes ahead = read_bytes(&nodes, SIZE_MAX);

    s->steps += READ_STEPS;
    return path_is_within(ahead, l->path) && node_read(&s->r->pending.view, ahead, &n)
               ? n.owner
               : 0;
}

static void follow_call(struct cycle_search *s, const struct known_lock *held,
                        const struct parked_call *c, size_t depth)
{
    const struct request q = wait_request(c);
    struct buf paths = { 0 };

    if (!is_standby(&q)) wait_put_locks(s->r, c, &q, &paths);
    s->steps += 1 + c->request.len / 256;
    for (struct reader each = reader_of(buf_bytes(&paths)); reader_left(&each) > 0;
         s->steps++) {
        struct known_lock *next = lock_make(s->r, read_bytes(&each, SIZE_MAX));

        if (next == held && request_calls(&q, "rwlock", "upgrade")) continue;
        const uint64_t reserver = reserver_of(s, next, c);

        if (next->grant_count == 0 && reserver == 0) continue;
        s->hops[depth] = (struct hop){ c, next };
        if (next->visit != s->r->locks->visits) visit(s, next, depth + 1, reserver);
        else if (next->slot != FINISHED) note_cycle(s, next->slot, depth);
    }
    buf_fini(&paths);
}

static bool has_waited_long(const struct resolver *r, const struct parked_call *c)
{
    return c->wants_grant && c->withdrawn == 0 && wait_age_ms(r, c) >= DEADLOCK_AGE_MS;
}

static void follow_session(struct cycle_search *s, const struct known_lock *held,
                           uint64_t session, size_t depth)
{
    const struct lane *lane = lane_find(s->r, session);

    if (lane == NULL) return;
    LIST_EACH(link, &lane->calls)
    {
        const struct parked_call *c = CONTAINER_OF(link, struct parked_call, by_lane);

        if (++s->steps > DEADLOCK_SEARCH_STEPS_MAX) break;
        if (has_waited_long(s->r, c)) follow_call(s, held, c, depth);
    }
}

static void visit(struct cycle_search *s, struct known_lock *l, size_t depth,
                  uint64_t reserver)
{
    if (depth == DEPTH_MAX) return;
    l->visit = s->r->locks->visits;
    l->slot = depth;
    if (reserver != 0) follow_session(s, l, reserver, depth);
    LIST_EACH(at, &l->grants)
    {
        const struct known_grant *g = CONTAINER_OF(at, struct known_grant, by_lock);

        if (++s->steps > DEADLOCK_SEARCH_STEPS_MAX) break;
        /* A lock that keeps changing hands is busy, and not stuck. */
        if (s->r->wall_ms - g->since_ms >= DEADLOCK_AGE_MS)
            follow_session(s, l, g->session, depth);
    }
    l->slot = FINISHED;
}

void deadlocks_find_possible(struct resolver *r, struct work_item *w)
{
    struct locks *all = r->locks;
    struct cycle_search s = { .r = r };

    (void) w;
    for (size_t i = 0; i < all->possible_count; i++) {
        if (all->possible[i].is_taken) s.logged[i] = all->possible[i].id;
    }
    all->possible_count = 0;
    all->totals.possible_deadlocks = 0;
    all->visits++;
    LIST_EACH(at, &all->held)
    {
        struct known_lock *l = CONTAINER_OF(at, struct known_lock, by_use);

        if (s.steps > DEADLOCK_SEARCH_STEPS_MAX) break;
        if (l->visit != all->visits) visit(&s, l, 0, 0);
    }
    locks_trim(r);
    all->possible_due_ms = r->now_ms + PAUSE_MS + s.steps / DEADLOCK_STEPS_PER_PAUSE_MS;
}
