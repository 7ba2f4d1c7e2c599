/* main.c -- runs each seed in its own process, and groups the findings by signature. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/check.h"
#include "core/base/log.h"
#include "tests/fuzz/cost/input.h"
#include "tests/fuzz/cost/oracles.h"
#include "tests/fuzz/cost/steps.h"
#include "tests/fuzz/requests/client.h"
#include "tests/fuzz/requests/recipes.h"

enum { LINE_BYTES = 1024, GROUPS_MAX = 1000, INPUT_CPU_SECONDS_MAX = 120 };

static struct {
    uint64_t seed, inputs, seconds, percent;
} options = { .seed = 1, .percent = 100 };

static struct group {
    char signature[LINE_BYTES];
    uint64_t findings, first_seed;
} groups[GROUPS_MAX];
static size_t groups_count;

static double cpu_seconds(void)
{
    struct rusage r;

    CHECK(getrusage(RUSAGE_CHILDREN, &r) == 0);
    return (double) (r.ru_utime.tv_sec + r.ru_stime.tv_sec) +
           (double) (r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1e6;
}

static void record(uint64_t seed, const char *line)
{
    const int len = (int) strcspn(line, "\t");
    struct group found = { .first_seed = seed }, *g = groups;

    snprintf(found.signature, sizeof found.signature, "%.*s", len, line);
    while (g < groups + groups_count && strcmp(g->signature, found.signature) != 0) g++;
    if (g == groups + GROUPS_MAX) return;
    if (g == groups + groups_count) groups[groups_count++] = found;
    if (g->findings++ > 0 && options.inputs != 1) return;
    printf("seed %" PRIu64 ", after %.0f s: %s:\n    %s", seed, cpu_seconds(), g->signature,
           line + len + 1);
    fflush(stdout);
}

static _Noreturn void run_child(uint64_t seed, int findings)
{
    const struct rlimit cpu = { INPUT_CPU_SECONDS_MAX, INPUT_CPU_SECONDS_MAX };

    CHECK(setrlimit(RLIMIT_CPU, &cpu) == 0);
    oracles_start(findings, (uint32_t) options.percent);
    input_run(seed);
    _exit(0);
}

static void run_seed(uint64_t seed)
{
    char line[LINE_BYTES];
    int ends[2], status;

    CHECK(pipe(ends) == 0);
    const pid_t child = fork();

    CHECK(child >= 0);
    if (child == 0) run_child(seed, ends[1]);
    close(ends[1]);
    FILE *findings = fdopen(ends[0], "r");

    while (fgets(line, sizeof line, findings) != NULL) record(seed, line);
    fclose(findings);
    CHECK(waitpid(child, &status, 0) == child);
    snprintf(line, sizeof line, "abnormal exit\twait status %d\n", status);
    if (status != 0) record(seed, line);
}

static bool choose_first_step(const char *name)
{
    for (size_t i = 0; name != NULL && i < STEPS_COUNT; i++) {
        if (strcmp(name, STEPS[i].name) == 0) input_first_step = &STEPS[i];
    }
    return input_first_step != NULL;
}

static bool parse_options(char **words)
{
    for (; *words != NULL; words++) {
        uint64_t *number = strcmp(*words, "--seed") == 0      ? &options.seed
                           : strcmp(*words, "--inputs") == 0  ? &options.inputs
                           : strcmp(*words, "--seconds") == 0 ? &options.seconds
                           : strcmp(*words, "--percent") == 0 ? &options.percent
                                                              : NULL;
        char *end = NULL;

        if (strcmp(*words, "--steps") == 0) input_prints_steps = true;
        else if (strcmp(*words, "--trace") == 0) input_prints_steps = trace_messages = true;
        else if (strcmp(*words, "--begin") == 0 && choose_first_step(words[1])) words++;
        else if (number == NULL || *++words == NULL) return false;
        else if (*number = strtoull(*words, &end, 10), *end != '\0') return false;
    }
    if (options.inputs == 0) options.inputs = options.seconds == 0 ? 1 : UINT64_MAX;
    return true;
}

int main(int argc, char **argv)
{
    uint64_t done = 0;

    if (argc < 1 || !parse_options(argv + 1)) {
        fprintf(stderr, "usage: tidelock-fuzz-cost [--seed FIRST] [--inputs COUNT] "
                        "[--seconds CPU_SECONDS] [--percent OF_LIMITS] [--begin STEP] "
                        "[--steps] [--trace]\n");
        return 2;
    }
    log_set_level(trace_messages ? LOG_DEBUG : LOG_ERROR);
    recipes_init();
    while (done < options.inputs &&
           (options.seconds == 0 || cpu_seconds() < (double) options.seconds))
        run_seed(options.seed + done++);
    printf("%" PRIu64 " inputs from seed %" PRIu64
           " in %.0f s of CPU time: %zu signatures\n",
           done, options.seed, cpu_seconds(), groups_count);
    for (const struct group *g = groups; g < groups + groups_count; g++) {
        printf("%5" PRIu64 " x %s: --seed %" PRIu64 "\n", g->findings, g->signature,
               g->first_seed);
    }
    return groups_count > 0;
}
