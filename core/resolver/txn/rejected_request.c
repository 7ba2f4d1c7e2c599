#include "core/resolver/txn/rejected_request.h"

#include "core/resolver/txn/state.h"
#include "core/session/session.h"

void rejected_request_encode(struct buf *out, uint64_t by, uint64_t session, uint64_t seq,
                             uint64_t ack)
{
    const struct want nothing = { .kind = WANT_CHECK_ABSENT, .path = BYTES_LIT("") };
    struct buf wants = { 0 };

    want_encode(&wants, &nothing);
    const struct request q = { .kind = REQUEST_WRITE,
                               .by = by,
                               .session = session,
                               .seq = seq,
                               .ack = ack,
                               .wants_count = 1,
                               .wants = buf_bytes(&wants) };
    request_encode(out, &q);
    buf_fini(&wants);
}

bool request_is_rejected(const struct request *q)
{
    struct reader wants = reader_of(q->wants);
    struct want w;

    if (q->kind != REQUEST_WRITE || q->single || q->wants_count != 1) return false;
    return want_next(&wants, &w) == 0 && w.kind == WANT_CHECK_ABSENT && w.path.len == 0;
}

bool request_is_abandoned(const struct request *q)
{
    struct reader wants = reader_of(q->wants);
    struct want w;

    if (q->wants_count != 1 || want_next(&wants, &w) != 0) return false;
    return w.kind == WANT_ALIVE && w.token == ABANDON_SESSION;
}

/* Recording a skipped sequence number needs storage. If the session has reached its storage
 * limit, nothing is recorded, and the client gets the limit error instead of `code`. */
void txn_skip_rejected(struct resolver *r, const struct asker *a, int code,
                       struct bytes detail)
{
    char why[SHARE_WHY_MAX];
    struct session s;

    if (txn_withhold(r, &(struct result){ .code = code }, detail, true)) return;
    if (a->seq != 0 && session_read(&r->pending.view, a->session, &s) && s.last < a->seq) {
        txn_begin(r, a->session, 0);
        const int rejected = result_admit(r, a, 0, why);

        if (rejected == 0) {
            txn_commit(r, a, 0, (struct bytes){ 0 });
        } else {
            code = rejected;
            detail = bytes_str(why);
        }
    }
    r->passed = code;
    txn_refuse_unstored(r, a, code, detail);
}
