/* recipe_one.h -- the bench of recipe_bench.h with the budget of a server, and calls as
 * text. A test program includes it once and has its own. */
#ifndef TESTS_LIB_RECIPE_ONE_H
#define TESTS_LIB_RECIPE_ONE_H

#include <stdarg.h>

#include "core/base/limits.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench bench;

/* With sessions 1 to 9. */
static inline void fresh(void)
{
    bench_init(&bench, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = SCRIPT_FUEL_MAX });
    for (uint64_t id = 1; id <= 9; id++) bench_session_open(&bench, id);
}

/* `format` is a Lua table. Returns what the call stands at. */
static inline const char *ask(uint64_t session, const char *function, const char *format,
                              ...)
{
    char args[300];
    va_list values;

    va_start(values, format);
    vsnprintf(args, sizeof(args), format, values);
    va_end(values);
    return bench_text(&bench, bench_call(&bench, session, function, args));
}

static inline uint64_t children(const char *path)
{
    struct node n;

    return bench_node_read(&bench, path, &n) ? n.children : 0;
}

#endif
