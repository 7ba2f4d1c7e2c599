/* call_wait.c -- a blocking call is one with a callback that wakes the caller. */
#include <errno.h>
#include <stdio.h>

#include "core/base/check.h"
#include "core/client/asking.h"

struct waiter {
    struct list link; /* of the client's `waiting` */
    const struct call_out *out;
    tl_client *client;
    sem_t ended_signal; /* it is posted once */
    uint64_t handle;
    unsigned interrupts; /* of the client, when it began */
    bool ended;
    tl_result result; /* its code, message, name and maybe_done */
    char message[MESSAGE_BYTES], name[64], recipe_code[64];
};

static void waiting_ended(void *ctx, const tl_result *r)
{
    struct waiter *w = ctx;
    const char *code;
    size_t len;

    out_copy(w->out, r);
    if (r->code != 0 && tl_value_text(r->value, r->value_len, "code", &code, &len) &&
        len < sizeof w->recipe_code) {
        memcpy(w->recipe_code, code, len);
    }
    snprintf(w->message, sizeof w->message, "%s", r->message);
    snprintf(w->name, sizeof w->name, "%s", r->name);
    w->result = (tl_result){
        .code = r->code, .message = w->message, .name = w->name, .maybe_done = r->maybe_done
    };
    if (!w->ended) client_post_at_unlock(w->client, &w->ended_signal);
    w->ended = true;
}

void calls_interrupt(tl_client *c)
{
    LIST_EACH(at, &c->waiting)
    {
        struct waiter *w = CONTAINER_OF(at, struct waiter, link);

        if (w->ended || w->interrupts == atomic_load(&c->interrupts)) continue;
        const struct asking *a = asking_find_pending(c, w->handle);
        const bool sent = a != NULL ? asking_may_take_effect(a)
                                    : client_core_request_sent(c->core, w->handle);

        tl_cancel(c, w->handle);
        waiting_ended(w,
                      &(tl_result){ .code = ERR_CANCELLED,
                                    .message = "the call was interrupted by tl_interrupt()",
                                    .name = error_name(ERR_CANCELLED),
                                    .failed = -1,
                                    .maybe_done = sent });
    }
}

const char *call_cannot_wait(const tl_client *c)
{
    if (!c->has_thread && !c->closes_itself) {
        return "blocking calls are not available, because this client has no background "
               "thread: "
               "use the _async functions";
    }
    return c->in_turn ? "a callback must not make blocking calls: use the _async functions"
                      : NULL;
}

/* Under the lock, which it releases while it waits. */
static void await_end(struct waiter *w)
{
    client_unlock(w->client);
    while (sem_wait(&w->ended_signal) != 0) CHECK(errno == EINTR);
    client_lock(w->client);
}

int call_wait(struct client_call *call, const struct call_out *out)
{
    struct waiter w = { .out = out,
                        .client = call->client,
                        .result = { .code = ERR_CLOSED,
                                    .message = error_text(ERR_CLOSED),
                                    .name = error_name(ERR_CLOSED) } };
    tl_client *c = call->client;

    out_copy(out, &(tl_result){ .code = ERR_CLOSED, .failed = -1 });
    if (c->inherited) {
        call_fini(call);
        return client_fail(ERR_FORKED, NULL);
    }
    CLIENT_RETAINED(c);

    w.interrupts = call->interrupts;
    client_lock(c);
    const char *why = call_cannot_wait(c);

    if (why != NULL) {
        call_fini(call);
        client_unlock(c);
        return client_fail(ERR_CONFIG, why);
    }
    CHECK(sem_init(&w.ended_signal, 0, 0) == 0);
    call->sends_itself = list_empty(&c->waiting); /* several calls share a write */
    list_push(&c->waiting, &w.link);
    w.handle = call_ask(call, waiting_ended, &w);
    if (w.interrupts != atomic_load(&c->interrupts)) turn_wake(c);
    if (w.handle != 0) await_end(&w);
    list_remove(&w.link);
    const bool is_stale =
        w.result.code == 0 && out->lock != NULL &&
        !session_covers(c, out->lock->token); /* this thread woke up late */

    if (is_stale) hold_forget(c, out->lock->token); /* its caller cannot release it */
    client_unlock(c);
    sem_destroy(&w.ended_signal);
    if (is_stale) {
        *out->lock = (tl_lock){ 0 };
        if (out->value != NULL) {
            tl_free(*out->value);
            *out->value = NULL;
        }
        return client_fail(ERR_SESSION_EXPIRED, NULL);
    }
    if (w.result.code == 0) return 0;
    (void) client_fail_as(&w.result);
    client_note_recipe_code(w.recipe_code);
    return w.result.code;
}

int call_wait_number(struct client_call *call, const char *name, int64_t *number)
{
    void *value = NULL;
    size_t len = 0;
    const int code =
        call_wait(call, &(struct call_out){ .value = &value, .value_len = &len });

    if (code == 0 && number != NULL && !tl_value_number(value, len, name, number))
        *number = 0;
    tl_free(value);
    return code;
}
