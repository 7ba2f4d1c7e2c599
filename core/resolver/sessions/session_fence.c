#include "core/resolver/sessions/session_fence.h"

#include "core/base/errors.h"
#include "core/session/session.h"

static uint64_t epoch_of(const struct session *s)
{
    return s->last + 1;
}

static void resume(struct resolver *r, const struct asker *a, const struct session *s)
{
    const struct result_part part = { .id = epoch_of(s) + 1 };
    struct result result = { .index = -1, .parts_count = 1 };
    struct asker numbered = *a;

    numbered.session = s->id;
    numbered.seq = s->last + 1;
    numbered.ack = s->last;
    renewal_by_request(r, s->id);
    txn_begin(r, s->id, 0);
    buf_clear(&r->parts);
    result_part_encode(&r->parts, &part);
    result.parts = buf_bytes(&r->parts);
    txn_answer(r, &numbered, &result);
}

static int check(struct resolver *r, const struct request_fence *fence, struct session *s)
{
    if (!session_read(&r->pending.view, fence->session, s)) return ERR_SESSION_EXPIRED;
    if (fence->epoch == FENCE_RESUME || fence->epoch == epoch_of(s)) return 0;
    return ERR_NOT_ATTACHED;
}

bool session_fence_admit(struct resolver *r, const struct asker *a, const struct request *q)
{
    struct session s;

    if (q->fence.session == 0) return true;
    const int code = check(r, &q->fence, &s);

    if (code != 0) {
        txn_refuse(r, a, code, (struct bytes){ 0 }, -1);
        return false;
    }
    if (q->fence.epoch != FENCE_RESUME) return true;
    resume(r, a, &s);
    return false;
}
