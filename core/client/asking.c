/* asking.c -- starts and finishes calls. See asking.h. */
#include "core/client/asking.h"

#include <stdlib.h>

#include "core/base/check.h"
#include "core/client/listing.h"

#define SLOT_BITS 20 /* the core's handles have a slot below; ours have slot 0 */

struct asking *asking_new(tl_client *c, tl_done_fn done, void *ctx)
{
    struct asking *a = mem_alloc(sizeof *a);

    *a = (struct asking){
        .client = c, .done = done, .ctx = ctx, .stop_ms = NEVER_MS, .deadline_ms = NEVER_MS
    };
    list_init(&a->link);
    list_init(&a->shared_link);
    list_init(&a->backlog_link);
    return a;
}

void asking_free(struct asking *a)
{
    backlog_leave(a);
    commit_leave(a);
    list_remove(&a->shared_link);
    buf_fini(&a->params);
    buf_fini(&a->options);
    buf_fini(&a->granted);
    buf_fini(&a->why_text);
    listing_free(a->listing);
    free((char *) a->grant.release_name);
    free(a);
}

/* --- finishing --- */

/* What this client was told of, for reads that must not go back behind it. */
static void zxid_note(tl_client *c, uint64_t zxid)
{
    if (zxid > atomic_load_explicit(&c->zxid_newest, memory_order_relaxed)) {
        atomic_store_explicit(&c->zxid_newest, zxid, memory_order_relaxed);
    }
}

static void settle_grant(struct asking *a, struct answer *answer,
                         const msgpack_object *result)
{
    struct call_params p;

    if (a->role == GRANT_ACQUIRE) grant_settle(a, answer, result);
    if (a->role == GRANT_RELEASE) release_end(a, answer, result);
    if (a->grant.function->note_result == NULL) return;
    call_params_read(&p, METHOD_CALL, buf_bytes(&a->params));
    if (answer->result.code == 0) {
        a->grant.function->note_result(a->client, &p, rpc_member(result, "value"),
                                       a->began_ms);
    } else if (a->role == GRANT_END &&
               answer->result.code != ERR_SESSION_EXPIRED) { /* it may live on */
        hold_set_fence(a->client,
                       hold_find(a->client, rpc_uint(call_argument(&p, "token"), 0)), true);
    }
    call_params_fini(&p);
}

void asking_answer(struct asking *a, struct answer *answer, int code, const char *message,
                   const msgpack_object *result)
{
    const struct client_end own_end = { .maybe_done = a->maybe_done };

    answer_init(answer, code, message,
                a->in_core ? client_core_end(a->client->core) : &own_end);
    if (a->listing != NULL) listing_fill(a->listing, answer, a->client, result);
    else answer_fill(answer, a->client, result);
    zxid_note(a->client, answer->result.zxid);
    if (a->whole) answer_read_whole(answer, result);
    if (a->in_core && a->role != GRANT_NONE) settle_grant(a, answer, result);
    if (a->creates_ephemeral && code == 0)
        ephemerals_created(a->client, a->request.method, buf_bytes(&a->params), result);
    if (a->done != NULL && answer->result.code != 0 && !a->is_pause) {
        answer_describe(answer, a->client, a->request.method, buf_bytes(&a->params));
    }
}

void asking_finish(struct asking *a, int code, const char *message,
                   const msgpack_object *result)
{
    struct answer answer;

    list_remove(&a->link);
    if (a->client->inherited) { /* whoever asked is in the parent */
        asking_free(a);
        return;
    }
    if (a->commit != NULL) {
        commit_decide(a, code, message, result);
        return;
    }
    asking_answer(a, &answer, code, message, result);
    if (a->done != NULL) a->done(a->ctx, &answer.result);
    answer_fini(&answer);
    asking_free(a);
}

void asking_continue(struct asking *a, struct client_request *request)
{
    tl_client *c = a->client;

    if (list_empty(&a->link)) list_push(&c->limited, &a->link); /* for its handle */
    request->ctx = a;
    a->core_handle = client_core_request(c->core, client_now_ms(), request);
    turn_wake(c);
}

static void page_ended(struct asking *a, int code, const char *message,
                       const msgpack_object *result)
{
    const enum pages_step step = listing_take(a->listing, code, result);

    if (step == PAGES_END) {
        asking_finish(a, code, message, result);
    } else if (step == PAGES_UNSTABLE) {
        a->in_core = false;
        asking_finish(a, ERR_BUSY, PAGES_UNSTABLE_WHY, NULL);
    } else {
        if (list_empty(&a->link))
            list_push(&a->client->limited, &a->link); /* for its handle */
        a->core_handle = listing_continue(a->listing, a->client);
    }
}

/* The completion of a call's first request, and of its pages. */
static void asking_ended(void *ctx, int code, const char *message,
                         const msgpack_object *result)
{
    struct asking *a = ctx;

    if (!a->client->inherited) {
        if (a->listing != NULL) {
            page_ended(a, code, message, result);
            return;
        }
        if (a->role == GRANT_ACQUIRE && code == 0 && grant_refresh(a, result)) return;
        if (a->role == GRANT_RELEASE && release_fall_back(a, code)) return;
    }
    asking_finish(a, code, message, result);
}

/* A callback may cancel one that is due after it, so each stays in the list until it ends. */
void call_refused_end(tl_client *c)
{
    size_t due = 0;

    LIST_EACH(at, &c->refused) due++;
    while (due-- > 0) {
        struct asking *a = LIST_FIRST(&c->refused, struct asking, link);

        asking_finish(a, a->code, a->why, NULL);
    }
}

struct asking *asking_find(struct list *list, uint64_t handle)
{
    LIST_EACH(at, list)
    {
        struct asking *a = CONTAINER_OF(at, struct asking, link);

        if (a->handle == handle) return a;
    }
    return NULL;
}

struct asking *asking_find_pending(tl_client *c, uint64_t handle)
{
    struct asking *a = client_core_request_of(c->core, handle, asking_ended);

    return a != NULL ? a : asking_find(&c->limited, handle);
}

/* --- starting --- */

/* For the core, to which 0 is no limit. */
static uint64_t core_limit(uint64_t limit_ms)
{
    return limit_ms == CALL_LIMIT_NONE ? 0 : limit_ms;
}

void asking_send(struct asking *a)
{
    a->in_core = true;
    a->core_handle = client_core_request(a->client->core, client_now_ms(), &a->request);
}

static void prepare_request(const struct client_call *call, struct asking *a)
{
    struct client_request *r = &a->request;

    r->params = buf_bytes(&a->params);
    r->options = buf_bytes(&a->options);
    r->limit_ms = core_limit(call->limit_ms == 0 ? call->timeout_ms : call->limit_ms);
    r->send_limit_ms = call->persists ? 0 : core_limit(call->timeout_ms);
    if (call->persists && a->role != GRANT_RELEASE)
        r->on_rejected = CLIENT_RETRY_UNLESS_PERSISTENT;
    if (r->write) session_require(a->client);
    r->reports_opening |= r->write && a->client->opens_on_demand;
    r->done = asking_ended;
    r->ctx = a;
}

static void submit(const struct client_call *call, struct asking *a)
{
    const bool is_shared =
        a->role == GRANT_ACQUIRE && a->grant.function->settle_shared != NULL;
    const bool may_wait = a->role == GRANT_ACQUIRE && a->grant.is_typed && !is_shared &&
                          (a->grant.flags & TL_TRY) == 0;

    prepare_request(call, a);
    if (is_shared) list_push(&a->client->joins, &a->shared_link);
    if (a->role == GRANT_RELEASE) release_begin(a);
    if (a->listing != NULL) {
        a->in_core = true;
        a->core_handle =
            listing_begin(a->listing, a->client, &a->request, call->own_timeout);
    } else if (!may_wait || backlog_admit(a)) {
        asking_send(a);
    }
}

/* A scope's deadline replaces the client's timeout. For a release, both limit only the caller's
 * wait (G3). */
static void take_limits(struct client_call *call, struct asking *a, const tl_scope *scope)
{
    const bool is_release = a->role == GRANT_RELEASE;

    if (call->stop_after_ms != NEVER_MS) a->stop_ms = a->began_ms + call->stop_after_ms;
    if (scope == NULL && is_release && !call->persists &&
        call->timeout_ms != CALL_LIMIT_NONE) {
        a->stop_ms = a->began_ms + call->timeout_ms;
        a->stop_code = ERR_PENDING;
    }
    if (is_release ||
        (scope != NULL && scope->deadline_ms != NEVER_MS && !call->own_timeout))
        call->timeout_ms = call->limit_ms = CALL_LIMIT_NONE;
    if (scope == NULL) return;
    a->scope = scope->id;
    if (scope->deadline_ms < a->stop_ms) {
        a->stop_ms = scope->deadline_ms;
        a->stop_code = ERR_TIMEOUT;
    }
    if (!is_release && tl_scope_error(scope) != 0)
        call_fail(call, tl_scope_error(scope), NULL);
}

static uint64_t asking_start(struct client_call *call, struct asking *a)
{
    tl_client *c = call->client;
    const tl_scope *scope = call->persists ? NULL : scope_current();

    if (c->ending && a->role == GRANT_ACQUIRE) call_fail(call, ERR_CLOSED, NULL);
    take_limits(call, a, scope);
    a->code = call->code;
    a->why = call->why;
    if (call->code == 0 && !call->is_pause) submit(call, a);
    const uint64_t handle = a->handle =
        a->in_core ? a->core_handle : (uint64_t) ++c->refused_serial << SLOT_BITS;

    if (call->code != 0) {
        list_push(&c->refused, &a->link);
    } else if (a->scope != 0 || a->stop_ms != NEVER_MS || a->is_pause ||
               a->role == GRANT_ACQUIRE) {
        list_push(&c->limited, &a->link);
        if (a->stop_ms < c->limited_due_ms) c->limited_due_ms = a->stop_ms;
        if (a->role == GRANT_RELEASE && tl_scope_error(scope) != 0)
            asking_stop(a, tl_scope_error(scope));
    }
    return handle;
}

/* It takes the call's buffers. A call without a session has nothing to do with grants. */
static struct asking *asking_of(struct client_call *call, tl_done_fn done, void *ctx)
{
    struct asking *a = asking_new(call->client, done, ctx);

    a->request = call->request;
    a->params = call->params;
    a->options = call->options;
    a->listing = call->listing;
    call->params = call->options = (struct buf){ 0 };
    call->listing = NULL;
    a->role = call->request.write ? call_role(call) : GRANT_NONE;
    a->grant = call->grant;
    if (a->grant.release_name != NULL)
        a->grant.release_name = text_dup(a->grant.release_name);
    a->why_text = call->why_text;
    a->creates_ephemeral = call->creates_ephemeral;
    a->whole = call->whole;
    a->is_pause = call->is_pause;
    a->began_ms = client_now_ms();
    a->stop_code = call->is_pause ? 0 : ERR_TIMEOUT;
    return a;
}

uint64_t call_ask(struct client_call *call, tl_done_fn done, void *ctx)
{
    tl_client *c = call->client;
    uint64_t handle = 0;

    if (c->inherited) (void) client_fail(ERR_FORKED, NULL);
    client_lock(c);
    if (!c->freeing && !c->inherited) {
        fence_call(call);
        struct asking *a = asking_of(call, done, ctx);

        if (call->release != NULL) commit_check(call);
        handle = asking_start(call, a);
        if (call->release != NULL) commit_begin(call, a); /* its call_ask() sends both */
        else if (call->sends_itself && client_core_output(c->core)->len > 0) turn_send(c);
        else turn_wake(c);
    }
    client_unlock(c);
    call_fini(call);
    return handle;
}
