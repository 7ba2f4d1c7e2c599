/* Calls. Asked is what the core has taken, with a completion of ours; what cannot be asked
 * at all waits in `refused` for the next turn, since no call ends within its asking. A call
 * that waits is one with a callback that wakes the caller. */
#include "core/client/call.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/check.h"
#include "core/base/os_time.h"

#define SLOT_BITS 20 /* the core's handles have a slot below; ours have slot 0 */

/* --- building --- */

void call_begin(struct client_call *call, tl_client *c, enum method method)
{
    const bool write = method == METHOD_CREATE || method == METHOD_SET ||
                       method == METHOD_DELETE || method == METHOD_MULTI ||
                       method == METHOD_CALL || method == METHOD_TOUCH ||
                       method == METHOD_DELETE_TREE || method == METHOD_COPY ||
                       method == METHOD_QUOTA_SET;

    *call = (struct client_call){ .client = c,
                           .request = { .method = method, .write = write },
                           .timeout_ms = limit_of_ms(c->timeout_ms),
                           .reads = c->reads,
                           .max_lag_ms = c->max_lag_ms };
}

uint64_t limit_of_ms(uint32_t ms)
{
    return ms == TL_FOREVER ? CALL_LIMIT_NONE : ms;
}

struct buf *call_arg(struct client_call *call)
{
    call->request.args_count++;
    return &call->params;
}

struct buf *call_option(struct client_call *call, const char *name)
{
    call->request.options_count++;
    pack_cstr(&call->options, name);
    return &call->options;
}

void call_reads(struct client_call *call)
{
    const tl_client *c = call->client;

    switch (call->reads) {
    case TL_READS_STRONG:
        break;
    case TL_READS_ANY:
        pack_cstr(call_option(call, "consistency"), "any");
        break;
    case TL_READS_SESSION:
        pack_cstr(call_option(call, "consistency"), "session");
        pack_uint(call_option(call, "at_least"),
                  atomic_load_explicit(&c->zxid_newest, memory_order_relaxed));
        break;
    case TL_READS_BOUNDED:
        pack_cstr(call_option(call, "consistency"), "bounded");
        pack_uint(call_option(call, "max_lag_ms"), call->max_lag_ms);
        break;
    }
}

void call_fail(struct client_call *call, int code, const char *why)
{
    if (call->code != 0) return;
    call->code = code;
    call->why = why;
}

void call_put_path(struct client_call *call, struct buf *b, const char *path)
{
    struct buf full = { 0 };

    if (path == NULL || path[0] != '/') {
        call_fail(call, ERR_BAD_PATH, "the path must begin with a slash");
    }
    if (path != NULL) prefix_put(call->client, &full, path);
    pack_str(b, buf_bytes(&full));
    buf_fini(&full);
}

void call_path(struct client_call *call, const char *path)
{
    call_put_path(call, call_arg(call), path);
}

void call_guard(struct client_call *call, const tl_guard *guard)
{
    if (guard == NULL) return;
    if (guard->path == NULL) {
        pack_uint(call_option(call, "alive"), guard->token);
        return;
    }

    struct buf *b = call_option(call, "guard");

    pack_array(b, 1);
    pack_array(b, 2);
    call_put_path(call, b, guard->path);
    pack_uint(b, guard->token);
}

/* Built-in recipes give a grant back through a function of one of these names. */
static bool is_release(const char *function)
{
    const char *dot = function == NULL ? NULL : strchr(function, '.');

    return dot != NULL && (strcmp(dot, ".release") == 0 || strcmp(dot, ".resign") == 0);
}

void call_function(struct client_call *call, tl_client *c, enum method method,
                   const char *function)
{
    call_begin(call, c, method);
    if (is_release(function)) call->request.on_rejected = CLIENT_RETRY_ALWAYS;
    if (function == NULL) call_fail(call, ERR_NO_FUNCTION, NULL);
    pack_cstr(call_arg(call), function == NULL ? "" : function);
}

void call_give_back(struct client_call *call, tl_client *c, const char *function,
                    const tl_guard *grant)
{
    call_function(call, c, METHOD_CALL, function);
    pack_map(call_arg(call), 2);
    pack_cstr(&call->params, "path");
    call_put_path(call, &call->params, grant->path);
    pack_cstr(&call->params, "token");
    pack_uint(&call->params, grant->token);
}

static void call_fini(struct client_call *call)
{
    buf_fini(&call->params);
    buf_fini(&call->options);
}

/* --- asking --- */

struct asking {
    struct list link; /* of the client's `refused`; else alone */
    tl_client *client;
    uint64_t handle;
    const char *give_back;
    bool whole;
    tl_done_fn done; /* NULL: nobody wants to know */
    void *ctx;
    int code; /* refused */
    const char *why;
};

/* A grant that nobody wants is a lock that nobody would give back. */
static void grant_give_back(const struct asking *a, const tl_lock *lock)
{
    const tl_guard grant = { lock->path, lock->token };
    struct client_call call;

    call_give_back(&call, a->client, a->give_back, &grant);
    call_ask(&call, NULL, NULL);
}

/* What this client was told of, for reads that must not go back behind it. */
static void zxid_note(tl_client *c, uint64_t zxid)
{
    if (zxid > atomic_load_explicit(&c->zxid_newest, memory_order_relaxed)) {
        atomic_store_explicit(&c->zxid_newest, zxid, memory_order_relaxed);
    }
}

/* The completion of all that we ask of the core. */
static void asking_ended(void *ctx, int code, const char *message,
                         const msgpack_object *result)
{
    struct asking *a = ctx;
    struct answer answer;

    if (a->client->inherited) { /* whoever asked is in the parent */
        free(a);
        return;
    }
    answer_init(&answer, code, message, a->code != 0 ? NULL : client_core_end(a->client->core));
    answer_fill(&answer, a->client, result);
    zxid_note(a->client, answer.result.zxid);
    if (a->whole) answer_read_whole(&answer, result);
    if (a->give_back != NULL) answer_read_grant(&answer, a->client, result);
    if (a->done != NULL) {
        a->done(a->ctx, &answer.result);
    } else if (answer.result.lock != NULL) {
        grant_give_back(a, answer.result.lock);
    }
    answer_fini(&answer);
    free(a);
}

static uint64_t refuse(tl_client *c, struct asking *a)
{
    a->handle = (uint64_t) ++c->refused_serial << SLOT_BITS;
    list_push(&c->refused, &a->link);
    return a->handle;
}

void call_refused_end(tl_client *c)
{
    struct list due;

    list_init(&due);
    list_splice(&due, &c->refused);
    while (!list_empty(&due)) {
        struct asking *a = LIST_FIRST(&due, struct asking, link);

        list_remove(&a->link);
        asking_ended(a, a->code, a->why, NULL);
    }
}

/* For the core, to which 0 is no limit. */
static uint64_t core_limit(uint64_t limit_ms)
{
    return limit_ms == CALL_LIMIT_NONE ? 0 : limit_ms;
}

static uint64_t core_ask(struct client_call *call, struct asking *a)
{
    struct client_request *r = &call->request;

    r->params = buf_bytes(&call->params);
    r->options = buf_bytes(&call->options);
    r->limit_ms = core_limit(call->limit_ms == 0 ? call->timeout_ms : call->limit_ms);
    r->send_limit_ms = call->persists ? 0 : core_limit(call->timeout_ms);
    if (call->persists && r->on_rejected == CLIENT_RETRY_BRIEFLY) {
        r->on_rejected = CLIENT_RETRY_UNLESS_PERSISTENT;
    }
    r->done = asking_ended;
    r->ctx = a;
    return client_core_request(call->client->core, client_now_ms(), r);
}

uint64_t call_ask(struct client_call *call, tl_done_fn done, void *ctx)
{
    tl_client *c = call->client;
    uint64_t handle = 0;

    if (c->inherited) (void) client_fail(ERR_FORKED, NULL);
    client_lock(c);
    if (!c->freeing && !c->inherited) {
        struct asking *a = mem_alloc(sizeof *a);

        *a = (struct asking){ .client = c, .give_back = call->give_back,
                              .whole = call->whole, .done = done,
                              .ctx = ctx, .code = call->code, .why = call->why };
        list_init(&a->link);
        handle = call->code == 0 ? core_ask(call, a) : refuse(c, a);
        turn_wake(c);
    }
    client_unlock(c);
    call_fini(call);
    return handle;
}

static struct asking *refused_find(tl_client *c, uint64_t handle)
{
    LIST_EACH(at, &c->refused) {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (a->handle == handle) return a;
    }
    return NULL;
}

void tl_cancel(tl_client *c, uint64_t handle)
{
    if (c->inherited) return;
    client_lock(c);
    struct asking *refused = refused_find(c, handle);
    struct asking *a = client_core_request_of(c->core, handle, asking_ended);

    if (refused != NULL) refused->done = NULL;
    if (a != NULL && a->give_back != NULL) {
        a->done = NULL;
        client_core_withdraw(c->core, client_now_ms(), handle);
    } else if (a != NULL) {
        client_core_cancel(c->core, handle);
        free(a);
    }
    turn_wake(c);
    client_unlock(c);
}

void call_withdraw(tl_client *c, uint64_t handle)
{
    client_core_withdraw(c->core, client_now_ms(), handle);
    turn_wake(c);
}

/* --- waiting --- */

struct waiter {
    struct list link; /* of the client's `waiting` */
    const struct call_out *out;
    pthread_cond_t ended_signal;
    uint64_t handle;
    unsigned interrupts; /* of the client, when it began */
    bool ended;
    tl_result result; /* its code, message, name and maybe_done */
    char message[256], name[64];
};

static void waiting_ended(void *ctx, const tl_result *r)
{
    struct waiter *w = ctx;

    out_copy(w->out, r);
    snprintf(w->message, sizeof w->message, "%s", r->message);
    snprintf(w->name, sizeof w->name, "%s", r->name);
    w->result = (tl_result){ .code = r->code, .message = w->message, .name = w->name,
                             .maybe_done = r->maybe_done };
    w->ended = true;
    pthread_cond_signal(&w->ended_signal);
}

void calls_interrupt(tl_client *c)
{
    LIST_EACH(at, &c->waiting) {
        struct waiter *w = CONTAINER_OF(at, struct waiter, link);
        const bool sent = client_core_request_sent(c->core, w->handle);

        if (w->ended || w->interrupts == atomic_load(&c->interrupts)) continue;
        tl_cancel(c, w->handle);
        waiting_ended(w,
                      &(tl_result){ .code = ERR_CANCELLED,
                                    .message = "the call was interrupted by tl_interrupt()",
                                    .name = error_name(ERR_CANCELLED),
                                    .failed = -1,
                                    .maybe_done = sent });
    }
}

/* Under the lock. Nobody would ever answer: why; else NULL. */
static const char *cannot_wait(const tl_client *c)
{
    if (!c->has_thread) return "this client has no background thread: use the _async calls";
    return c->in_turn ? "a callback must not block: use the _async calls" : NULL;
}

int call_wait(struct client_call *call, const struct call_out *out)
{
    struct waiter w = { .out = out,
                         .result = { .code = ERR_CLOSED, .message = error_text(ERR_CLOSED),
                                     .name = error_name(ERR_CLOSED) } };
    tl_client *c = call->client;

    out_copy(out, &(tl_result){ .code = ERR_CLOSED, .failed = -1 });
    if (c->inherited) {
        call_fini(call);
        return client_fail(ERR_FORKED, NULL);
    }
    client_lock(c);
    const char *why = cannot_wait(c);

    if (why != NULL) {
        call_fini(call);
        client_unlock(c);
        return client_fail(ERR_CONFIG, why);
    }
    os_cond_init(&w.ended_signal);
    w.interrupts = atomic_load(&c->interrupts);
    list_push(&c->waiting, &w.link);
    w.handle = call_ask(call, waiting_ended, &w);
    w.ended = w.handle == 0;
    while (!w.ended) client_wait(c, &w.ended_signal, NEVER_MS);
    list_remove(&w.link);
    client_unlock(c);
    pthread_cond_destroy(&w.ended_signal);
    return w.result.code == 0 ? 0 : client_fail_as(&w.result);
}
