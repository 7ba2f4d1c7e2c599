#include "tests/fuzz/cost/followers.h"

#include "core/machine/script.h"
#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/recipe_steps.h"
#include "tests/fuzz/cost/shape.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/cost/traffic.h"
#include "tests/fuzz/cost/writing.h"
#include "tests/fuzz/requests/choices.h"

static void pack_op(struct buf *out, const char *name, const char *path, uint32_t more)
{
    pack_array(out, 2 + more);
    pack_cstr(out, name);
    pack_cstr(out, path);
}

static void create_long_names(struct client *c, uint32_t count)
{
    /* Plain, quoted, not ASCII, and escaped. */
    static const char *const units[] = { "xx", "\"\"", "\xc3\xa9", "\xc2\xa0" };
    const char *unit = units[choose(COUNT_OF(units))];
    struct buf path = { 0 };

    for (uint32_t i = 0; i < count; i++) {
        buf_clear(&path);
        buf_printf(&path, SHAPE_ROOT "/names/%u", i);
        shape_put_repeated(&path, unit, PATH_BYTES_MAX / 2 - 16);
        put_node(c, buf_bytes(&path), BYTES_LIT(""));
    }
    buf_fini(&path);
}

void audited_copies(struct client *c)
{
    enum { NAMES = 200, COPIES_MAX = 7 };
    const uint32_t copies = shape_amount(COPIES_MAX);

    deploy(c, "app_audited", BYTES_LIT("return { a = 1 }"));
    create_long_names(c, NAMES);
    flush(c);
    for (uint32_t left = shape_amount(3); left > 0; left--) {
        struct buf params = { 0 };

        pack_array(&params, 2);
        pack_array(&params, 2 * copies + 1);
        for (uint32_t i = 0; i < copies; i++) {
            pack_op(&params, "copy", SHAPE_ROOT "/names", 1);
            pack_cstr(&params, SHAPE_ROOT "/copied");
            pack_op(&params, "delete_tree", SHAPE_ROOT "/copied", 0);
        }
        pack_op(&params, "set", SCRIPT_DIRECTORY "/app_audited", 1);
        pack_bin(&params, BYTES_LIT("return { a = 1 }"));
        send_write(c, METHOD_MULTI, &params);
    }
    flush(c);
}

void late_batch(struct client *c)
{
    enum { DELAY_MS = 3000, WRITES_MAX = 12 };
    const uint32_t touches = shape_amount(MULTI_OPS_MAX / 2);
    struct buf data = { 0 };

    shape_put_repeated(&data, "x", shape_amount(DATA_BYTES_MAX));
    put_node(c, BYTES_LIT(SHAPE_ROOT "/touched"), buf_bytes(&data));
    buf_fini(&data);
    flush(c);
    cluster_delay_batch(DELAY_MS);
    for (uint32_t left = shape_amount(WRITES_MAX); left > 0; left--) {
        struct buf params = { 0 };

        pack_array(&params, 2);
        pack_array(&params, touches);
        for (uint32_t i = 0; i < touches; i++)
            pack_op(&params, "touch", SHAPE_ROOT "/touched", 0);
        send_write(c, METHOD_MULTI, &params);
        flush(c);
    }
    traffic_allow(STEP_WORK);
    traffic_wait(DELAY_MS);
}

static const char CHANGES[] =
    "local m = { on = { { path = '/a/fuses/*', react = '_gone' } } }\n"
    "function m._gone(tx, e) if e.kind == 'delete' then m.touch(tx, tonumber(e.before)) "
    "end end\n"
    "function m.fuse(tx, n)\n"
    "  tx:create('/a/fuses/' .. n, tostring(n), { parents = true, ttl = 1 }) end\n"
    "function m.fill(tx, n) tx:create('/a/large/' .. n, ('x'):rep(1000):rep(1000), "
    "{ parents = true }) end\n"
    "function m.touch(tx, n)\n"
    "  for i = 1, 30 do tx:touch('/a/large/' .. 30 * n + i) end end\n"
    "function m.timer(tx, n) tx:later(1, 'touch', n) end\n"
    "return m";

void large_changes(struct client *c)
{
    enum { NODES = 90, FLUSH_MS = 400 };

    deploy(c, "app_changes", BYTES_LIT(CHANGES));
    for (uint32_t i = 1; i <= NODES; i++) send_call(c, "app_changes.fill", i);
    traffic_allow(4 * (int64_t) STEP_WORK);
    flush(c);
    for (uint32_t i = 0; i < 3; i++) send_call(c, "app_changes.timer", i);
    for (uint32_t i = 0; i < 3; i++) send_call(c, "app_changes.fuse", i);
    for (uint32_t i = 0; i < 3; i++) send_call(c, "app_changes.touch", i);
    traffic_deliver(c);
    traffic_wait(FLUSH_MS);
}
