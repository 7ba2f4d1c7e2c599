/* t_recipe_log.c -- what recipe.log contains about a failed call. */
#include "core/rpc/rpc.h"
#include "lua/sandbox/value.h"
#include "tests/lib/recipes/recipe_one.h"

static void call_with_nesting(unsigned depth)
{
    struct buf args = { 0 };

    for (unsigned i = 0; i < depth; i++) pack_array(&args, 1);
    pack_nil(&args);
    (void) bench_call_packed(&bench, 1, "broken.run", buf_bytes(&args));
    buf_fini(&args);
}

/* With the envelope that recipe.log puts around it. */
static bool is_valid_response(struct bytes note)
{
    struct buf response = { 0 };
    struct rpc_scan scan;
    size_t len;

    rpc_response_begin(&response, 1);
    pack_map(&response, 1);
    pack_cstr(&response, "runs");
    pack_array(&response, 1);
    buf_put_bytes_raw(&response, note);
    rpc_scan_init(&scan);
    const bool valid =
        rpc_scan(&scan, buf_bytes(&response), SIZE_MAX, &len) == RPC_SCAN_WHOLE;

    buf_fini(&response);
    return valid;
}

static void arguments_are_logged_only_if_the_response_can_hold_them(void)
{
    struct bytes note = { 0 };

    fresh();
    bench_recipe_put(&bench, "broken",
                     BYTES_LIT("return { run = function() error() end }"));
    for (unsigned depth = 1; depth <= RPC_DEPTH_MAX; depth++) {
        call_with_nesting(depth);
        OK(host_note_at(bench.host, depth - 1, &note));
        OK(is_valid_response(note));
        IS(memmem(note.ptr, note.len, "args\x91", 5) != NULL, depth <= VALUE_DEPTH_MAX);
    }
    bench_fini(&bench);
}

static void a_run_over_budget_does_not_inherit_the_stack_of_an_earlier_failure(void)
{
    static const char *const greedy[] = { "m.fuel", "m.memory" };
    struct bytes note = { 0 };

    fresh();
    bench_recipe_put(&bench, "m",
                     BYTES_LIT("return { a = function() error() end,\n"
                               "fuel = function() while true do end end,\n"
                               "memory = function() return ('x'):rep(1 << 28) end }"));
    for (size_t i = 0; i < 2; i++) {
        (void) ask(1, "m.a", "{}");
        OK(host_note_at(bench.host, 2 * i, &note));
        OK(memmem(note.ptr, note.len, "m:1", 3) != NULL);
        (void) ask(1, greedy[i], "{}");
        OK(host_note_at(bench.host, 2 * i + 1, &note));
        OK(memmem(note.ptr, note.len, "m:1", 3) == NULL);
    }
    bench_fini(&bench);
}

int main(void)
{
    TEST(arguments_are_logged_only_if_the_response_can_hold_them);
    TEST(a_run_over_budget_does_not_inherit_the_stack_of_an_earlier_failure);
    return tap_done();
}
