/* asking_stop.c -- ends calls early, at a deadline or by a cancellation. See asking.h. */
#include "core/client/asking.h"

bool asking_may_take_effect(const struct asking *a)
{
    if (!a->in_core) return a->maybe_done;
    return a->role == GRANT_RELEASE ||
           client_core_request_sent(a->client->core, a->core_handle);
}

/* Its callback is not called any more. A release goes on (G3), and an acquisition still awaits its
 * response (G1). */
static void asking_abandon(struct asking *a)
{
    struct client_core *core = a->client->core;

    list_remove(&a->link);
    a->done = NULL;
    if (a->in_core && a->role == GRANT_RELEASE) return;
    if (a->in_core && a->role == GRANT_ACQUIRE) {
        a->abandoned = true;
        client_core_withdraw(core, client_now_ms(), a->core_handle);
        return;
    }
    if (a->in_core) client_core_cancel(core, a->core_handle);
    asking_free(a);
}

void asking_stop(struct asking *a, int code)
{
    struct asking *end = asking_new(a->client, a->done, a->ctx);

    end->handle = a->handle;
    end->code = code;
    end->request.method = a->request.method;
    end->is_pause = a->is_pause;
    end->maybe_done = asking_may_take_effect(a);
    buf_put_bytes_raw(&end->params, buf_bytes(&a->params));
    list_push(&a->client->refused, &end->link);
    asking_abandon(a);
}

void calls_expire(tl_client *c)
{
    if (c->limited_due_ms == NEVER_MS) return;
    const uint64_t now_ms = client_now_ms();

    if (now_ms < c->limited_due_ms) return;
    c->limited_due_ms = NEVER_MS;
    LIST_EACH_SAFE(at, after, &c->limited)
    {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (now_ms >= a->stop_ms) {
            asking_stop(a, a->stop_code);
        } else if (a->stop_ms < c->limited_due_ms) {
            c->limited_due_ms = a->stop_ms;
        }
    }
}

void calls_cancel_scope(tl_client *c, uint64_t scope_id)
{
    LIST_EACH_SAFE(at, after, &c->limited)
    {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (a->scope == scope_id) asking_stop(a, ERR_CANCELLED);
    }
}

void calls_stop_waiting(tl_client *c)
{
    LIST_EACH_SAFE(at, after, &c->limited)
    {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (a->is_pause || a->role == GRANT_ACQUIRE) asking_stop(a, ERR_CLOSED);
    }
}

void calls_end_unsent(tl_client *c)
{
    backlog_stop(c, ERR_CLOSED);
    LIST_EACH_SAFE(at, after, &c->limited)
    {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (a->is_pause) asking_stop(a, ERR_CLOSED);
    }
    call_refused_end(c);
}

void tl_cancel(tl_client *c, uint64_t handle)
{
    if (c->inherited || handle == 0) return;
    client_lock(c);
    struct asking *refused = asking_find(&c->refused, handle);
    struct asking *a = asking_find_pending(c, handle);

    if (refused != NULL) refused->done = NULL;
    if (a != NULL) asking_abandon(a);
    turn_wake(c);
    client_unlock(c);
}

void call_withdraw(tl_client *c, uint64_t handle)
{
    struct asking *a = asking_find_pending(c, handle);

    if (a == NULL) return;
    if (a->in_core) client_core_withdraw(c->core, client_now_ms(), a->core_handle);
    else asking_stop(a, ERR_CANCELLED);
    turn_wake(c);
}
