#include "tests/sim/scenario_requests.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/result.h"
#include "tests/sim/world.h"

enum { ERRANDS_MARK = 0xfb /* where a client's tag has its number */, AWAIT_MS = 30000 };

static struct errand *at(const struct world *w, uint64_t number)
{
    CHECK(number < w->errands.len / sizeof(struct errand));
    return (struct errand *) (void *) w->errands.ptr + number;
}

void errands_fini(struct world *w)
{
    buf_fini(&w->errands);
}

bool errands_own(uint64_t tag)
{
    return (tag >> 8 & 0xff) == ERRANDS_MARK;
}

void errands_answer(struct world *w, uint64_t tag, int code, struct bytes bytes)
{
    struct errand *e = at(w, tag >> 16);
    struct result result = { .code = code };
    struct result_part part = { 0 };

    if (e->code != ERRAND_OPEN) broken(w, "an errand is answered twice");
    if (code == 0) CHECK(result_decode(bytes, &result) == 0);
    struct result_parts parts = result_parts_of(&result);
    if (result.parts_count > 0) CHECK(result_part_next(&parts, &part) == 0);
    *e = (struct errand){ result.code, part.id, w->now_us };
}

uint64_t errand_send(struct world *w, uint32_t id, const struct request *q)
{
    const uint64_t number = w->errands.len / sizeof(struct errand);
    struct server *n = &w->nodes[id - 1];
    struct buf request = { 0 };

    buf_put(&w->errands, &(struct errand){ .code = ERRAND_OPEN }, sizeof(struct errand));
    request_encode(&request, q);
    const int code =
        replica_submit(n->replica, node_time(n), number << 16 | ERRANDS_MARK << 8,
                       ERRANDS_MARK, buf_bytes(&request));
    if (code != 0) broken(w, "node %u does not take an errand: %s", id, error_name(code));
    buf_fini(&request);
    node_soon(n);
    return number;
}

struct errand errand_of(const struct world *w, uint64_t number)
{
    return *at(w, number);
}

struct errand errand_await(struct world *w, uint64_t number)
{
    const uint64_t limit_us = w->now_us + 1000 * (uint64_t) AWAIT_MS;

    while (at(w, number)->code == ERRAND_OPEN) {
        world_step(w);
        if (w->now_us > limit_us) broken(w, "errand %" PRIu64 " is not answered", number);
    }
    return *at(w, number);
}
