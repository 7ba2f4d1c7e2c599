/* replica_requests.c -- what tests ask of the replicas of replica_rig.h, and what they look
 * up. */
#include <stdio.h>

#include "core/base/check.h"
#include "tests/lib/replica/replica_rig.h"

uint64_t trio_submit_raw(struct trio *t, uint32_t id, struct bytes request)
{
    CHECK(t->tag + 1 < TRIO_TAGS_MAX);
    t->code = replica_submit(trio_replica(t, id), trio_now(t), ++t->tag, t->flow, request);
    return t->tag;
}

uint64_t trio_submit(struct trio *t, uint32_t id, const struct request *q)
{
    struct buf bytes = { 0 };
    uint64_t tag;

    request_encode(&bytes, q);
    tag = trio_submit_raw(t, id, buf_bytes(&bytes));
    buf_fini(&bytes);
    return tag;
}

static uint64_t create(struct trio *t, uint32_t id, const char *path, unsigned flags)
{
    struct buf wants = { 0 };
    uint64_t tag;

    want_encode(&wants, &(struct want){ .kind = WANT_CREATE,
                                        .path = bytes_str(path),
                                        .flags = flags });
    tag = trio_submit(t, id,
                      &(struct request){ .kind = REQUEST_WRITE,
                                         .single = true,
                                         .wants_count = 1,
                                         .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    return tag;
}

uint64_t trio_create(struct trio *t, uint32_t id, const char *path)
{
    return create(t, id, path, 0);
}

void trio_write(struct trio *t, uint32_t id, const char *path, struct bytes data)
{
    struct buf wants = { 0 };

    want_encode(&wants, &(struct want){
                            .kind = WANT_CREATE, .path = bytes_str(path), .data = data });
    trio_submit(t, id, &(struct request){ .kind = REQUEST_WRITE,
                                          .single = true,
                                          .wants_count = 1,
                                          .wants = buf_bytes(&wants) });
    buf_fini(&wants);
    trio_settle(t);
}

uint64_t trio_mark(struct trio *t, uint32_t id)
{
    return create(t, id, "/marks/m-", TX_SEQUENTIAL | TX_PARENTS);
}

uint64_t trio_call(struct trio *t, uint32_t id, uint64_t session, uint64_t seq,
                   const char *path)
{
    return trio_submit(t, id,
                       &(struct request){ .kind = REQUEST_CALL,
                                          .session = session,
                                          .seq = seq,
                                          .recipe = BYTES_LIT("any"),
                                          .function = BYTES_LIT("wait"),
                                          .args = bytes_str(path) });
}

uint64_t trio_member(struct trio *t, uint32_t at, enum member_action action, uint32_t who)
{
    struct request q = { .kind = REQUEST_MEMBER,
                         .member = { .action = action, .kind = MEMBER_JOINING } };
    char peer[32];

    snprintf(peer, sizeof peer, "host%u:1", who);
    if (action == MEMBER_JOIN) q.member.incarnation = t->nodes[who - 1].incarnation;
    if (action == MEMBER_ADD || action == MEMBER_JOIN) q.member.peer = bytes_str(peer);
    if (action != MEMBER_JOIN) q.member.id = who;
    return trio_submit(t, at, &q);
}

uint64_t trio_close(struct trio *t, uint32_t id, uint64_t session)
{
    return trio_submit(
        t, id, &(struct request){ .kind = REQUEST_SESSION_CLOSE, .session = session });
}

uint64_t trio_open(struct trio *t, uint32_t id, uint64_t timeout_ms)
{
    const struct request q = { .kind = REQUEST_SESSION_OPEN,
                               .timeout_ms = timeout_ms,
                               .secret = BYTES_LIT("0123456789abcdef") };
    uint64_t tag = trio_submit(t, id, &q);

    trio_settle(t);
    CHECK(t->answers[tag].id != 0);
    return t->answers[tag].id;
}

uint64_t trio_read(struct trio *t, uint32_t id, uint64_t session)
{
    CHECK(t->tag + 1 < TRIO_TAGS_MAX);
    t->code = replica_read(trio_replica(t, id), trio_now(t), ++t->tag, session);
    return t->tag;
}

bool trio_exists(struct trio *t, uint32_t id, const char *path)
{
    struct node n;

    return node_read(&t->nodes[id - 1].applied.view, bytes_str(path), &n);
}

uint64_t trio_marks(struct trio *t, uint32_t id)
{
    struct node n;

    if (!node_read(&t->nodes[id - 1].applied.view, BYTES_LIT("/marks"), &n)) return 0;
    return n.children;
}
