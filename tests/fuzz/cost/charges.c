#include "tests/fuzz/cost/charges.h"

#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

enum { ROUNDS = 6, PATHS_OF_CALL = 500, COPIES_MAX = 30 };

/* The request is short, so that a call with one path stays within its free bytes. */
static void send_wait(struct client *c, uint32_t first, uint32_t count, size_t padding)
{
    struct buf params = { 0 };

    pack_array(&params, 3);
    pack_cstr(&params, "app_charges.run");
    pack_array(&params, 3);
    pack_uint(&params, first);
    pack_uint(&params, first + count - 1);
    pack_filler(&params, padding);
    send_write(c, METHOD_CALL, &params);
}

static void share_paths(struct client *c, uint32_t first, uint32_t count)
{
    traffic_begin(c);
    for (uint32_t i = 0; i < count; i += PATHS_OF_CALL)
        send_wait(c, first + i, PATHS_OF_CALL, 1);
    flush(c);
}

static void send_longer_copies(struct client *c)
{
    const bool shrinks = one_in(2);

    for (uint32_t i = shape_amount(COPIES_MAX); i > 0; i--) {
        c->seq = i - 1;
        send_wait(c, 0, 1, DATA_BYTES_MAX);
        c->seq = i - 1;
        if (shrinks) send_wait(c, 0, 1, 1);
    }
    flush(c);
    input_check_charges();
}

void moving_charges(struct client *c)
{
    struct client *leaving = &clients[CLIENT_THIRD];
    const uint32_t calls = shape_amount(SESSION_CALLS_MAX);
    const bool copies = one_in(2);
    struct buf source = { 0 };

    buf_printf(&source,
               "local m, prefix = {}, '" SHAPE_ROOT "/' .. ('x'):rep(%u)\n"
               "function m.run(tx, a) for i = a[1], a[2] do tx:exists(prefix .. i) end "
               "return tx:wait() end\n"
               "function m.%s() for _ = 1, 100000 do end end return m",
               shape_amount(PATH_BYTES_MAX - 16), copies ? "cancel" : "unused");
    deploy(c, "app_charges", value_keep(&source));
    flush(c);
    for (uint32_t round = 0; round < ROUNDS && traffic_has_budget(); round++) {
        traffic_begin(leaving);
        for (uint32_t i = 0; i < calls; i++) send_wait(leaving, round * calls + i, 1, 1);
        flush(leaving);
        if (copies) send_longer_copies(leaving);
        else share_paths(c, round * calls, calls);
        end_session(leaving);
        leaving->session = 0;
    }
}
