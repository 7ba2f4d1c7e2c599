/* explore.h -- searches the interleavings of a recipe's calls and of faults for a failure.
 *
 * An *interleaving* is one sequence of steps, run on an empty cluster. A call is atomic and a trial
 * is deterministic, so the sequence determines the state. The search is breadth-first, so its first
 * failure is a shortest one, and it does not extend a sequence that reaches a known state
 * (fingerprint.h). Longer sequences are drawn at random, and a failing one is minimized.
 *
 * A state is stored only as its sequence, which is run again when the state is expanded. Its
 * successors then start from a snapshot if one can be taken, and otherwise run the sequence too.
 * A failure is always confirmed by running its whole sequence.
 * Everything except the time limit is deterministic. */
#ifndef LUA_TRIAL_EXPLORE_H
#define LUA_TRIAL_EXPLORE_H

#include "lua/trial/tests.h"

enum { EXPLORE_DEPTH_MAX = 64 };

struct explore_progress {
    struct bytes name;
    bool is_random;
    unsigned depth; /* being searched, or complete once the search is random */
    uint64_t interleavings, states, random_runs;
};

struct explore_options {
    /* -1: as the exploration specifies. If it does not, the search goes as deep as a fixed number
     * of interleavings allows. */
    int64_t depth, seeds;
    uint64_t time_ms_max; /* of one exploration; 0: no limit */
    const struct trial_recipe
        *from; /* the version to upgrade from, in the order of storing */
    size_t from_count;
    bool lists_missed_lines;
    /* Called about once a second; may be NULL. */
    void (*progress)(void *ctx, const struct explore_progress *p);
    void *ctx;
};

struct explore_report {
    unsigned run, failed;
    struct buf text; /* for people; a failure includes a test to paste */
    struct buf
        error; /* why an exploration is invalid or the recipe does not load; empty: neither */
};

/* Runs the explorations in tests->tests, and one with generated steps unless they have one. Appends to
 * `report`, which begins zeroed and whose buffers the caller frees. */
void explore_file(const struct trial_tests *tests, const struct explore_options *options,
                  struct explore_report *report);

#endif
