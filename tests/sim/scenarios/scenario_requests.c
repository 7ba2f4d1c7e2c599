#include "tests/sim/scenarios/scenario_requests.h"

#include "core/base/check.h"
#include "core/base/errors.h"
#include "core/machine/result.h"
#include "tests/sim/world/world.h"

enum {
    SCENARIO_REQUESTS_MARK = 0xfb /* replaces the client number in a tag */,
    AWAIT_MS = 30000
};

static struct scenario_request *at(const struct world *w, uint64_t number)
{
    CHECK(number < w->scenario_requests.len / sizeof(struct scenario_request));
    return (struct scenario_request *) (void *) w->scenario_requests.ptr + number;
}

void scenario_requests_fini(struct world *w)
{
    buf_fini(&w->scenario_requests);
}

bool scenario_requests_own(uint64_t tag)
{
    return (tag >> 8 & 0xff) == SCENARIO_REQUESTS_MARK;
}

void scenario_requests_answer(struct world *w, uint64_t tag, int code, struct bytes bytes)
{
    struct scenario_request *e = at(w, tag >> 16);
    struct result result = { .code = code };
    struct result_part part = { 0 };

    if (e->code != SCENARIO_REQUEST_OPEN) broken(w, "an errand is answered twice");
    if (code == 0) CHECK(result_decode(bytes, &result) == 0);
    struct result_parts parts = result_parts_of(&result);
    if (result.parts_count > 0) CHECK(result_part_next(&parts, &part) == 0);
    *e =
        (struct scenario_request){ .code = result.code, .id = part.id, .at_us = w->now_us };
    if (result.value.len > 0 && result.value.len < sizeof e->value) {
        memcpy(e->value, result.value.ptr, result.value.len);
    }
}

uint64_t scenario_request_send(struct world *w, uint32_t id, const struct request *q)
{
    const uint64_t number = w->scenario_requests.len / sizeof(struct scenario_request);
    struct server *n = &w->nodes[id - 1];
    struct buf request = { 0 };

    buf_put(&w->scenario_requests,
            &(struct scenario_request){ .code = SCENARIO_REQUEST_OPEN },
            sizeof(struct scenario_request));
    request_encode(&request, q);
    const int code =
        replica_submit(n->replica, node_time(n), number << 16 | SCENARIO_REQUESTS_MARK << 8,
                       SCENARIO_REQUESTS_MARK, buf_bytes(&request));
    if (code != 0) broken(w, "node %u does not take an errand: %s", id, error_name(code));
    buf_fini(&request);
    node_soon(n);
    return number;
}

struct scenario_request scenario_request_of(const struct world *w, uint64_t number)
{
    return *at(w, number);
}

struct scenario_request scenario_request_await(struct world *w, uint64_t number)
{
    const uint64_t limit_us = w->now_us + 1000 * (uint64_t) AWAIT_MS;

    while (at(w, number)->code == SCENARIO_REQUEST_OPEN) {
        world_step(w);
        if (w->now_us > limit_us) broken(w, "errand %" PRIu64 " is not answered", number);
    }
    return *at(w, number);
}
