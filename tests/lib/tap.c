#include "tests/lib/tap.h"

#include <stdlib.h>
#include <unistd.h>

static int tests_run, tests_failed;
static long facts, facts_failed;

enum { WATCHDOG_S = 2400 }; /* for what hangs; the slowest tests run at a low priority */

/* TIDELOCK_TEST_RULES lists the rules to run, separated by commas. */
static bool is_selected(const char *name)
{
    const char *list = getenv("TIDELOCK_TEST_RULES");
    if (list == NULL) return true;
    for (const char *at = list; (at = strstr(at, name)) != NULL; at++) {
        char next = at[strlen(name)];
        if ((at == list || at[-1] == ',') && (next == ',' || next == '\0')) return true;
    }
    return false;
}

/* tests/mutation/coverage.py reads the coverage counters between two rules. */
static void wait_for_recorder(const char *name)
{
    const char *fd = getenv("TIDELOCK_TEST_RECORDER");
    char byte;
    if (fd == NULL) return;
    printf("# next rule: %s\n", name);
    fflush(stdout);
    if (read(atoi(fd), &byte, 1) != 1) exit(EXIT_FAILURE);
}

void tap_run(const char *name, void (*test)(void))
{
    if (!is_selected(name)) return;
    wait_for_recorder(name);
    if (tests_run == 0) alarm(WATCHDOG_S);
    facts = facts_failed = 0;
    test();
    if (facts == 0) printf("# %s states nothing\n", name);
    bool ok = facts > 0 && facts_failed == 0;
    if (!ok) tests_failed++;
    printf("%s %d - %s\n", ok ? "ok" : "not ok", ++tests_run, name);
    fflush(stdout);
}

void tap_is(const char *file, int line, const char *what, long long got, long long want)
{
    facts++;
    if (got == want) return;
    if (facts_failed++ < 10) {
        printf("# %s:%d: %s is %lld, not %lld\n", file, line, what, got, want);
        fflush(stdout); /* the next line may crash for the same reason */
    }
}

void tap_str(const char *file, int line, const char *what, const char *got, const char *want)
{
    facts++;
    if (got != NULL && strcmp(got, want) == 0) return;
    if (facts_failed++ < 10) {
        printf("# %s:%d: %s is \"%s\", not \"%s\"\n", file, line, what,
               got == NULL ? "(null)" : got, want);
        fflush(stdout);
    }
}

uint64_t tap_seed(uint64_t usual)
{
    const char *given = getenv("SEED");
    const uint64_t seed = given != NULL ? strtoull(given, NULL, 10) : usual;

    printf("# SEED=%" PRIu64 "\n", seed);
    return seed;
}

int tap_done(void)
{
    printf("1..%d\n", tests_run);
    return tests_run > 0 && tests_failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
