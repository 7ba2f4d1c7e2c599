/* leader.c -- leadership terms as plain calls, and the blocking leader loop. The candidate that
 * reports to a callback is in election.c. */
#include "core/client/call.h"

void call_campaign(struct client_call *call, tl_client *c, const char *path,
                   const char *value, unsigned flags)
{
    call_acquire(call, c, "election.campaign", path, value != NULL, flags);
    if (value != NULL) pack_cstr(call_member(call, "value"), value);
}

int tl_lead(tl_client *c, const char *path, const char *value, uint32_t wait_ms,
            unsigned flags, tl_lock *term)
{
    struct client_call call;

    call_campaign(&call, c, path, value, flags);
    call_wait_limit(&call, wait_ms);
    return call_wait(&call, &(struct call_out){ .lock = term });
}

uint64_t tl_lead_async(tl_client *c, const char *path, const char *value, uint32_t wait_ms,
                       unsigned flags, tl_done_fn done, void *ctx)
{
    struct client_call call;

    call_campaign(&call, c, path, value, flags);
    call_wait_limit(&call, wait_ms);
    return call_ask(&call, done, ctx);
}

int tl_resign(tl_client *c, const tl_lock *term)
{
    return grant_release(c, "election.resign", term);
}

uint64_t tl_resign_async(tl_client *c, const tl_lock *term, tl_done_fn done, void *ctx)
{
    return grant_release_async(c, "election.resign", term, done, ctx);
}

/* --- the loop --- */

bool campaign_may_succeed_later(int code)
{
    return code == ERR_SESSION_EXPIRED || code == ERR_UNREACHABLE ||
           code == ERR_NO_QUORUM || code == ERR_BUSY || code == ERR_DISK_FULL ||
           code == ERR_RESTING;
}

/* Returns whether to campaign again. */
static bool serve_term(tl_client *c, const tl_lock *term, tl_leader_task task, void *ctx)
{
    tl_lock_watcher *watcher;

    if (tl_lock_watch(c, term, NULL, NULL, &watcher) != 0)
        return true; /* already expired */
    const bool again = task(ctx, term, watcher);

    tl_lock_unwatch(watcher);
    client_lock(c);
    const bool session_lives = !c->inherited && session_covers(c, term->token);
    client_unlock(c);
    if (session_lives) (void) grant_release_surely(c, "election.resign", term);
    return again;
}

int tl_while_leading(tl_client *c, const char *path, const char *value, tl_leader_task task,
                     void *ctx)
{
    const unsigned interrupts = atomic_load(&c->interrupts);
    tl_lock term;
    int code;

    while ((code = tl_reopen_session(c)) == 0) {
        if (atomic_load(&c->interrupts) != interrupts)
            return client_fail(ERR_CANCELLED, NULL);
        code = tl_lead(c, path, value, 0, 0, &term);
        if (code == 0 && !serve_term(c, &term, task, ctx)) return 0;
        if (code == 0 || code == ERR_SESSION_EXPIRED) continue;
        if (campaign_may_succeed_later(code)) code = tl_sleep(c, CAMPAIGN_PAUSE_MS);
        if (code != 0) return code;
    }
    return code;
}
