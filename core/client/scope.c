/* scope.c -- deadlines and cancellation for the calls of one thread: tl_scope of tidelock.h.
 *
 * A request copies the scope's ID and deadline, so the scope need not outlive it. */
#include "core/client/call.h"

static _Thread_local tl_scope *current;

void tl_scope_init(tl_scope *scope, uint32_t timeout_ms)
{
    static _Atomic uint64_t last_id;
    const bool unlimited = timeout_ms == 0 || timeout_ms == TL_FOREVER;

    *scope =
        (tl_scope){ .id = ++last_id,
                    .deadline_ms = unlimited ? NEVER_MS : client_now_ms() + timeout_ms };
}

tl_scope *tl_scope_use(tl_scope *scope)
{
    tl_scope *outer = current;

    current = scope;
    return outer;
}

const tl_scope *scope_current(void)
{
    return current;
}

/* The public struct cannot have an _Atomic member, because C++ includes it too. */
int tl_scope_error(const tl_scope *scope)
{
    if (scope == NULL) return 0;
    if (__atomic_load_n(&scope->cancelled, __ATOMIC_SEQ_CST) != 0) return ERR_CANCELLED;
    return client_now_ms() >= scope->deadline_ms ? ERR_TIMEOUT : 0;
}

/* The flag is set under the lock, so a cancelled call returns only after this function has
 * finished with the scope. */
void tl_scope_cancel(tl_client *c, tl_scope *scope)
{
    const uint64_t id = scope->id;

    client_lock(c);
    __atomic_store_n(&scope->cancelled, 1, __ATOMIC_SEQ_CST);
    if (!c->inherited) calls_cancel_scope(c, id);
    turn_wake(c);
    client_unlock(c);
}

static void build_pause(struct client_call *call, tl_client *c, uint32_t ms)
{
    call_begin(call, c, METHOD_PING);
    call->is_pause = true;
    if (ms != TL_FOREVER) call->stop_after_ms = ms;
}

int tl_sleep(tl_client *c, uint32_t ms)
{
    struct client_call call;

    build_pause(&call, c, ms);
    return call_wait(&call, &(struct call_out){ 0 });
}

uint64_t tl_sleep_async(tl_client *c, uint32_t ms, tl_done_fn done, void *ctx)
{
    struct client_call call;

    build_pause(&call, c, ms);
    return call_ask(&call, done, ctx);
}
