/* leader.c -- leadership terms as plain calls, and the blocking leader loop. The candidate that
 * reports to a callback is in election.c. */
#include "core/client/built_in_grants.h"

void call_campaign(struct client_call *call, tl_client *c, const char *path,
                   const char *value, unsigned flags)
{
    call_acquire(call, c, &ELECTION_CAMPAIGN, path, value != NULL, flags);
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
    return grant_release(c, &ELECTION_RESIGN, term);
}

uint64_t tl_resign_async(tl_client *c, const tl_lock *term, tl_done_fn done, void *ctx)
{
    return grant_release_async(c, &ELECTION_RESIGN, term, done, ctx);
}

/* --- the loop --- */

enum { SHORT_TERM_MS = 500 }; /* the loop pauses for up to this long after a shorter term */

struct leader_loop {
    tl_client *client;
    struct client_loop loop;
    unsigned interrupts;  /* of the client, when the loop began */
    unsigned short_terms; /* in a row */
    uint32_t pause_ms;    /* before the next campaign */
    const char *value;
    const char *function; /* NULL: the built-in election */
    struct bytes args;
    tl_leader_task task;
    void *ctx;
};

static void set_in_task(struct leader_loop *l, bool in_task)
{
    tl_client *c = l->client;

    client_lock(c);
    l->loop.in_task = in_task;
    l->loop.thread = pthread_self();
    l->loop.state = LOOP_WAITING;
    if (in_task) loop_activate(&l->loop);
    if (c->ending && !in_task) client_task_returned(c);
    client_unlock(c);
}

static void end_term(struct leader_loop *l, const tl_lock *term, bool was_short)
{
    tl_client *c = l->client;

    client_lock(c);
    const bool must_resign = !c->inherited && !c->ending && session_covers(c, term->token);

    if (!must_resign && !c->inherited) hold_forget(c, term->token);
    l->short_terms = was_short ? l->short_terms + 1 : 0;
    if (was_short) l->pause_ms = backoff_ms(c, l->short_terms, SHORT_TERM_MS);
    client_unlock(c);
    if (must_resign) (void) (l->function != NULL ? tl_release : tl_resign)(c, term);
}

/* Returns whether to campaign again. The task counts as running before it can start, so either
 * a shutdown waits for it, or it does not start. */
static bool serve_term(struct leader_loop *l, const tl_lock *term)
{
    const uint64_t began_ms = client_now_ms();
    tl_lock_watcher *watcher;
    bool again = true, was_short = false;

    set_in_task(l, true);
    hold_mark_block(l->client, term->token);
    if (tl_lock_watch(l->client, term, NULL, NULL, &watcher) == 0) {
        lock_watcher_of_loop(watcher, l->interrupts);
        again = l->task(l->ctx, term, watcher);
        was_short = tl_lock_held(watcher) && client_now_ms() - began_ms < SHORT_TERM_MS;
        tl_lock_unwatch(watcher);
    }
    set_in_task(l, false);
    end_term(l, term, was_short);
    return again;
}

static int campaign(struct leader_loop *l, tl_lock *term)
{
    struct client_call call;
    int code = l->pause_ms == 0 ? 0 : tl_sleep(l->client, l->pause_ms);

    l->pause_ms = 0;
    if (code != 0) return code;
    client_lock(l->client);
    code = session_reopen(l->client);
    client_unlock(l->client);
    if (code != 0) return client_fail(code, NULL);
    if (atomic_load(&l->client->interrupts) != l->interrupts) {
        return client_fail(ERR_CANCELLED, NULL);
    }
    if (l->function != NULL) call_declared(&call, l->client, l->function, l->args, NULL);
    else call_campaign(&call, l->client, l->loop.path, l->value, 0);
    call.fence = FENCE_NONE;
    call.interrupts = l->interrupts;
    return call_wait(&call, &(struct call_out){ .lock = term });
}

static int lead_repeatedly(struct leader_loop *l)
{
    for (tl_lock term;;) {
        const int code = campaign(l, &term);

        if (code == 0 && !serve_term(l, &term)) return 0;
        if (code == 0) continue;
        if (!loop_can_retry(code) ||
            (code == ERR_TIMEOUT && tl_scope_error(scope_current()) != 0)) {
            return code;
        }
        client_lock(l->client);
        const bool has_ended = client_core_ready(l->client->core) < 0;

        if (!has_ended) {
            l->pause_ms =
                loop_failed(&l->loop, l->client, "election.campaign", code, tl_message());
        }
        client_unlock(l->client);
        if (has_ended) return code;
    }
}

static int run_loop(tl_client *c, const char *path, struct leader_loop l)
{
    if (c->inherited) return client_fail(ERR_FORKED, NULL);
    l.client = c;
    l.interrupts = atomic_load(&c->interrupts);
    CLIENT_RETAINED(c);

    client_lock(c);
    loop_begin(&l.loop, c, "leader", path);
    client_unlock(c);
    const int code = lead_repeatedly(&l);

    client_lock(c);
    loop_end(&l.loop);
    client_unlock(c);
    return code;
}

int tl_while_leading(tl_client *c, const char *path, const char *value, tl_leader_task task,
                     void *ctx)
{
    if (path == NULL) return client_check_path("election.campaign", path);
    return run_loop(c, path,
                    (struct leader_loop){ .value = value, .task = task, .ctx = ctx });
}

int tl_while_leading_with(tl_client *c, const char *function, const void *args,
                          size_t args_len, tl_leader_task task, void *ctx)
{
    const struct leader_loop l = {
        .function = function, .args = bytes_of(args, args_len), .task = task, .ctx = ctx
    };

    if (function == NULL) return client_fail(ERR_BAD_PARAMS, "`function` must not be NULL");
    return run_loop(c, function, l);
}
