#include "tests/fuzz/cost/acks.h"

#include <stdio.h>

#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"

#define GO SHAPE_ROOT "/go"

enum { CALLS_MAX = 400 };

static void send_wait(struct client *c, uint64_t seq, uint64_t ack)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, "app_late.get");
    pack_uint(&params, seq);
    pack_map(&params, 3);
    pack_number(&params, "session", c->session);
    pack_number(&params, "seq", seq);
    pack_number(&params, "ack", ack);
    msgpack_send(c, METHOD_CALL, &params);
}

/* Per-user limits would keep the results small. */
void early_ack(struct client *c)
{
    const uint32_t calls = shape_amount(CALLS_MAX);
    struct client *waker = &clients[CLIENT_ADMIN];

    if (input_has_user_limits) return;
    deploy(c, "app_late",
           BYTES_LIT("return { get = function(tx, n)\n"
                     "  if not tx:exists('" GO "' .. n) then return tx:wait() end\n"
                     "  return ('x'):rep(1000):rep(1000) end }"));
    flush(c);
    c->batch = NULL;
    traffic_open_long_session(c);
    traffic_begin(c);
    for (uint64_t seq = 1; seq <= calls; seq++) send_wait(c, seq, 0);
    send_wait(c, calls, calls - 1);
    flush(c);
    for (uint32_t seq = 1; seq <= calls; seq++) {
        char path[32];

        snprintf(path, sizeof path, GO "%u", seq);
        traffic_allow(STEP_WORK);
        put_node(waker, bytes_str(path), BYTES_LIT(""));
        flush(waker);
    }
    c->session = 0;
}
