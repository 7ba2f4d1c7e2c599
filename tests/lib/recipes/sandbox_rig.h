/* sandbox_rig.h -- hostile recipes on the real host, for the tests of the sandbox: `run` deploys
 * a function body and calls it; `honest` says that another recipe still works, as it must after
 * anything. */
#ifndef TESTS_LIB_SANDBOX_RIG_H
#define TESTS_LIB_SANDBOX_RIG_H

#include <sys/time.h>

#include "core/base/limits.h"
#include "core/tree/tree.h"
#include "lua/sandbox/preempt.h"
#include "tests/lib/recipes/recipe_bench.h"
#include "tests/lib/tap.h"

static struct recipe_bench b;

static inline void fresh(void)
{
    bench_init(&b, (struct sandbox_budget){ .memory_max = SCRIPT_MEMORY_MAX,
                                            .fuel_max = SCRIPT_FUEL_MAX,
                                            .cpu_ms_max = 2000 });
    bench_session_open(&b, 1);
    bench_recipe_put(&b, "honest",
                     bytes_str("return { f = function() return ('ok'):upper() end }"));
}

/* A timer takes the place of the server's watchdog. */
static inline void preemption_begin(void)
{
    const struct timeval period = { .tv_usec = 4000 };

    preempt_enable();
    IS(setitimer(ITIMER_PROF, &(struct itimerval){ period, period }, NULL), 0);
}

static const char *run(const char *body)
{
    char source[1200];

    snprintf(source, sizeof(source), "return { f = function(tx, args) %s end }", body);
    bench_recipe_put(&b, "h", bytes_str(source));
    return bench_text(&b, bench_call(&b, 1, "h.f", "{}"));
}

static inline bool has(const char *text, const char *part)
{
    if (strstr(text, part) != NULL) return true;
    printf("# \"%s\" is not in \"%s\"\n", part, text);
    return false;
}

static void honest(void)
{
    STR(bench_text(&b, bench_call(&b, 1, "honest.f", "{}")), "\"OK\"");
}

#define FUEL_SPENT "over_budget: fuel: the call exceeded its instruction budget of 1000000 units (about 10 ms of work)"
#define FUEL       FUEL_SPENT ", at line 1; split the work across several calls"
#define MEMORY     "over_budget: memory: the call exceeded its memory limit of 8388608 bytes; keep less data in memory at a time"

#endif
