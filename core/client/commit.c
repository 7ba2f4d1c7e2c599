/* commit.c -- a transaction that is sent together with the release of its grant.
 *
 * These are two ordinary calls that start under one hold of the client's lock. So they leave in one
 * socket write, and the session's sequence numbers keep the release behind the transaction in every
 * retry. The caller has the transaction's handle, and gets its answer once both calls have ended. */
#include <stdio.h>
#include <stdlib.h>

#include "core/client/asking.h"

/* It is freed when the transaction's asking is gone and the release has ended. */
struct commit {
    struct asking *transaction; /* NULL: it has ended, or was cancelled */
    bool is_decided, is_released;
    struct answer answer; /* of the transaction, once it is decided */
    int count;            /* of its operations */
    int release_code;
    char message[MESSAGE_BYTES];
};

/* The servers would accept the guard for a short time after a loss. */
void commit_check(struct client_call *call)
{
    const tl_client *c = call->client;
    const uint64_t token = call->release->token;
    const struct hold *h = hold_find(c, token);

    if (h != NULL && h->release->returns_item) {
        call_fail(call, ERR_BAD_PARAMS,
                  "releasing a claim would give its item back: write first, and then "
                  "mark the item as done");
        call->release = NULL;
    } else if (c->zxid_expired != 0 && token <= c->zxid_expired) {
        call_fail(call, ERR_SESSION_EXPIRED, "the session of the grant has expired");
    } else if (h == NULL || h->lost || client_now_ms() >= h->deadline_ms) {
        call_fail(call, ERR_GUARD_FAILED,
                  "this client does not hold the grant, so nothing was written");
    }
}

/* An error of the release is never returned: the caller might repeat an applied transaction. */
static void deliver(struct commit *m)
{
    tl_result *r = &m->answer.result;

    if (release_was_rejected(m->release_code)) {
        r->failed = TL_STILL_HELD;
    } else if (r->code == ERR_GUARD_FAILED && m->release_code == ERR_NO_NODE) {
        r->failed = m->count;
    }
    list_remove(&m->transaction->link);
    if (m->transaction->done != NULL) m->transaction->done(m->transaction->ctx, r);
    asking_free(m->transaction);
}

static void release_ended(void *ctx, const tl_result *r)
{
    struct commit *m = ctx;

    m->is_released = true;
    m->release_code = r->code;
    if (m->transaction == NULL) free(m);
    else if (m->is_decided) deliver(m);
}

/* The caller waits for the release no longer than for the transaction. */
void commit_begin(const struct client_call *call, struct asking *a)
{
    struct client_call release;

    a->commit = mem_zalloc(sizeof *a->commit);
    a->commit->transaction = a;
    a->commit->count = call->ops_count;
    call_release(&release, call->client, call->release);
    release.timeout_ms = CALL_LIMIT_NONE;
    release.sends_itself = call->sends_itself;
    if (!release.is_pause) release.stop_after_ms = call->timeout_ms;
    (void) call_ask(&release, release_ended, a->commit);
}

void commit_decide(struct asking *a, int code, const char *message,
                   const msgpack_object *result)
{
    struct commit *m = a->commit;

    if (message != NULL) snprintf(m->message, sizeof m->message, "%s", message);
    asking_answer(a, &m->answer, code, message == NULL ? NULL : m->message, result);
    m->is_decided = true;
    a->maybe_done = code == 0 || m->answer.result.maybe_done;
    a->in_core = false;
    a->scope = 0; /* the release has the same limits, and its end delivers the answer */
    a->stop_ms = NEVER_MS;
    list_push(&a->client->limited, &a->link); /* for its handle */
    if (m->is_released) deliver(m);
}

void commit_leave(struct asking *a)
{
    struct commit *m = a->commit;

    if (m == NULL) return;
    if (m->is_decided) answer_fini(&m->answer);
    m->transaction = NULL;
    if (m->is_released) free(m);
}
