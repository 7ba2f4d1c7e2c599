/* acks.c -- decides when to send session.ack.
 *
 * Each write acknowledges the results before the oldest unanswered write. That is not enough
 * while a call waits, because the servers would keep every later result, or when a session
 * falls idle after a large result, because the result counts against the user's share. */
#include "core/base/check.h"
#include "core/client/protocol/inside.h"

enum {
    ACK_NOW_COUNT = SESSION_RESULTS_MAX / 16,
    ACK_NOW_BYTES = 1 << 20,
    ACK_SOON_BYTES = SESSION_FREE_BYTES / 2,
    ACK_SOON_MS = 100, /* the next write usually makes a separate request unnecessary */
};

static void due_by(struct acks *a, uint64_t at_ms)
{
    if (at_ms < a->due_ms) a->due_ms = at_ms;
}

void acks_result_came(struct client_core *c, uint64_t now_ms, uint64_t seq)
{
    struct acks *a = &c->acks;

    if (seq > a->newest) a->newest = seq;
    a->count++;
    a->bytes += c->message_bytes;
    if (a->count >= ACK_NOW_COUNT || a->bytes >= ACK_NOW_BYTES) due_by(a, now_ms);
    if (a->bytes >= ACK_SOON_BYTES) due_by(a, now_ms + ACK_SOON_MS);
}

void acks_sent(struct client_core *c, uint64_t ack)
{
    struct acks *a = &c->acks;

    if (ack >= a->newest) *a = (struct acks){ .newest = a->newest, .due_ms = NEVER };
}

void acks_failed(struct client_core *c, uint64_t retry_ms)
{
    due_by(&c->acks, retry_ms);
}

uint64_t acks_next_ms(const struct client_core *c)
{
    const bool can_send = c->stage == CLIENT_READY && session_lives(c) && !c->closing &&
                          !c->control_asked[CONTROL_ACK];

    return can_send ? c->acks.due_ms : NEVER;
}

/* Returns how many sequence numbers it packed. It lowers `through` if the list is full. */
static uint32_t pack_unanswered(const struct client_core *c, struct buf *out,
                                uint64_t *through)
{
    uint32_t count = 0;

    LIST_EACH(at, &c->writes)
    {
        const uint64_t seq = CONTAINER_OF(at, struct kept_request, link)->seq;

        if (seq == 0 || seq > *through) break;
        if (count == SESSION_EXCEPT_MAX) {
            *through = seq - 1;
            break;
        }
        pack_uint(out, seq);
        count++;
    }
    return count;
}

void acks_tick(struct client_core *c, uint64_t now_ms)
{
    uint64_t through = c->acks.newest;
    struct buf except = { 0 };

    if (now_ms < acks_next_ms(c)) return;
    const uint32_t count = pack_unanswered(c, &except, &through);

    control_begin(c, now_ms, CONTROL_ACK, METHOD_SESSION_ACK);
    pack_array(&c->out, 3);
    pack_uint(&c->out, c->session);
    pack_uint(&c->out, through);
    pack_array(&c->out, count);
    buf_put_bytes_raw(&c->out, buf_bytes(&except));
    buf_fini(&except);
    acks_sent(c, c->acks.newest);
}
