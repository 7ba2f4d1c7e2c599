/* cleanups.c -- the `cancel` functions of failed calls that could not run right after the error.
 *
 * The client has its error already, and its retry must not overtake the cleanup. So its user's
 * requests wait for it (txn/pacing.c), also while it gives way to the disk. Cleanups without a user
 * run before all requests. Only one that waits for a recall lets requests pass. A cleanup in another
 * team's recipe holds only the user's calls of other teams' recipes. */
#include "core/resolver/calls/calls.h"
#include "core/resolver/txn/pacing.h"

static struct parked_call *first_of(struct list *calls)
{
    return LIST_FIRST(calls, struct parked_call, by_lane);
}

void cleanups_add(struct resolver *r, struct list *orphans)
{
    while (!list_empty(orphans)) {
        struct parked_call *c = first_of(orphans);

        list_remove(&c->by_lane);
        if (c->account == NULL) list_push(&r->calls->cleanups, &c->by_lane);
        else user_turns_push(&c->account->cleanups, &r->calls->user_cleanups, &c->by_lane);
    }
}

/* Moves the first cleanup of `queue` to `to`. */
static void take_first(struct list *queue, struct list *to)
{
    struct parked_call *c = first_of(queue);

    user_turns_remove(c->account == NULL ? NULL : &c->account->cleanups, queue,
                      &c->by_lane);
    list_push(to, &c->by_lane);
}

static void run_first(struct resolver *r, struct list *queue)
{
    struct list one;

    list_init(&one);
    take_first(queue, &one);
    if (call_orphan_cancel(r, &one) == CANCEL_AWAITS_RECALL)
        list_splice(&r->calls->cleanups_recalling, &one);
    /* All requests wait for this one, also if it reads other nodes in each attempt. */
    if (!list_empty(&one) && first_of(&one)->account == NULL)
        first_of(&one)->tries += IO_BUDGET_LONG_TRIES;
    cleanups_add(r, &one); /* unless it is done */
}

void cleanups_run(struct resolver *r)
{
    while (!list_empty(&r->calls->cleanups) && resolver_room(r))
        run_first(r, &r->calls->cleanups);
}

void cleanups_run_first_of_users(struct resolver *r)
{
    struct parked_call *c = first_of(&r->calls->user_cleanups);
    const struct paced_work work = pacing_of_cleanup(r, c->account);

    if (pacing_pauses(r, &work)) {
        list_remove(&c->by_lane);
        list_push(&r->calls->cleanups_paused, &c->by_lane);
        return;
    }
    const bool is_foreign = c->account != c->usage;

    run_first(r, &r->calls->user_cleanups);
    pacing_charge(r, &work, 0);
    /* The requests that were put off for these cleanups come again. */
    if (is_foreign && work.user->cleanups.queued == NULL) r->gave_way = true;
}

void cleanups_clear(struct resolver *r)
{
    struct calls *all = r->calls;

    list_splice(&all->user_cleanups, &all->cleanups_paused);
    while (!list_empty(&all->user_cleanups))
        take_first(&all->user_cleanups, &all->cleanups);
    list_splice(&all->cleanups, &all->cleanups_recalling);
    while (!list_empty(&all->cleanups)) call_orphan_drop(r, &all->cleanups);
}
