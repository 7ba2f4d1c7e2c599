/* cleanups.c -- the `cancel` functions of failed calls that could not run right after the error.
 *
 * The client has its error already, and its retry must not overtake the cleanup. So a cleanup never
 * gives way to the disk, and its user's requests wait for it (txn/pacing.c). Cleanups without a user
 * run before all requests. Only one that waits for a recall lets requests pass. */
#include "core/machine/resolver/calls/calls.h"
#include "core/machine/resolver/txn/pacing.h"

static struct parked_call *first_of(struct list *calls)
{
    return LIST_FIRST(calls, struct parked_call, by_lane);
}

void cleanups_add(struct resolver *r, struct list *orphans)
{
    while (!list_empty(orphans)) {
        struct parked_call *c = first_of(orphans);

        list_remove(&c->by_lane);
        if (c->usage == NULL) list_push(&r->calls->cleanups, &c->by_lane);
        else user_turns_push(&c->usage->cleanups, &r->calls->user_cleanups, &c->by_lane);
    }
}

/* Moves the first cleanup of `queue` to `to`. */
static struct user_usage *take_first(struct list *queue, struct list *to)
{
    struct parked_call *c = first_of(queue);

    user_turns_remove(c->usage == NULL ? NULL : &c->usage->cleanups, queue, &c->by_lane);
    list_push(to, &c->by_lane);
    return c->usage;
}

static void run_first(struct resolver *r, struct list *queue)
{
    struct list one;

    list_init(&one);
    const struct paced_work work = pacing_of_woken(r, take_first(queue, &one));

    if (call_orphan_cancel(r, &one, false) != CANCEL_DONE)
        list_splice(&r->calls->cleanups_recalling, &one);
    pacing_charge(r, &work, 0);
}

void cleanups_run(struct resolver *r)
{
    while (!list_empty(&r->calls->cleanups) && resolver_room(r))
        run_first(r, &r->calls->cleanups);
}

void cleanups_run_first_of_users(struct resolver *r)
{
    run_first(r, &r->calls->user_cleanups);
}

void cleanups_clear(struct resolver *r)
{
    struct calls *all = r->calls;

    while (!list_empty(&all->user_cleanups))
        (void) take_first(&all->user_cleanups, &all->cleanups);
    list_splice(&all->cleanups, &all->cleanups_recalling);
    while (!list_empty(&all->cleanups)) call_orphan_drop(r, &all->cleanups);
}
