/* explore_run.h -- runs the steps of one exploration (exploration.lua) for the search in explore.c.
 *
 * After any function here has set `error`, the exploration cannot continue, and all further
 * functions do nothing. */
#ifndef LUA_TRIAL_EXPLORE_RUN_H
#define LUA_TRIAL_EXPLORE_RUN_H

#include "lua/trial/fingerprint.h"
#include "lua/trial/test_file.h"

enum step_outcome {
    STEP_DISABLED, /* nothing has changed */
    STEP_TAKEN,
    STEP_FAILED,   /* `kind` and `message` describe the failure */
    STEP_DEAD_END, /* the old version failed before the upgrade, or `error` is set */
};

/* A step or fault, for one client or for the cluster. */
struct action {
    char name[64];
    unsigned client; /* from 1; 0: none */
    bool is_fault;
};

struct explore_run {
    struct test_file file;
    struct buf error;

    /* Of the exploration that was prepared last. */
    struct action *actions;
    size_t actions_count;
    bool is_symmetric;    /* its clients are interchangeable */
    bool has_steps;       /* a recipe with only triggers gets no generated steps */
    int64_t depth, seeds; /* -1: it does not set them */

    char kind[24];
    struct buf message;
    struct fingerprint fingerprint;
    struct trial_snapshot snapshot;
    size_t waiter_nodes_len; /* of the monitor, at the snapshot */
};

/* `r` must not move. Always call explore_run_close(). */
void explore_run_open(struct explore_run *r, const struct trial_tests *tests);
void explore_run_close(struct explore_run *r);

/* The name of exploration `index`, from 1; false if there is none. The generated one has an empty name. */
bool explore_run_name(struct explore_run *r, unsigned index, struct buf *name);
/* `from` are the recipes before an upgrade; there may be none. */
void explore_run_prepare(struct explore_run *r, struct bytes name,
                         const struct trial_recipe *from, size_t from_count);

/* Starts a new run on an empty cluster. Only one that `describes` can be passed to explore_run_describe(). */
void explore_run_begin(struct explore_run *r, bool is_random, bool describes);
/* Takes the step with the picks in `move`, and completes them; see struct choices. */
enum step_outcome explore_run_step(struct explore_run *r, struct step_move *move,
                                   struct rng *rng);
bool explore_run_is_suspect(
    struct explore_run *r); /* a waiting call may have missed a wake-up */
enum step_outcome explore_run_finish(struct explore_run *r); /* no step can follow */
uint64_t explore_run_fingerprint(struct explore_run *r);

/* Saves the run, so that explore_run_restore() can return to it until the next explore_run_begin().
 * False if it cannot be saved: see trial_save(). Nor can a model that contains functions. */
bool explore_run_save(struct explore_run *r);
void explore_run_restore(struct explore_run *r);

/* After a complete search: appends a line for each note, and sets `error` if a step is certainly
 * wrong. If it appends `paths`, the next explore_run_prepare() adds outside writes to them. */
void explore_run_conclude(struct explore_run *r, struct buf *notes, struct buf *paths);

/* Appends the names of the test file's variables that have changed since explore_run_prepare(). */
void explore_run_changed_variables(struct explore_run *r, struct buf *names);
/* Appends the title of the latest failure, and a test that repeats the run. */
void explore_run_describe(struct explore_run *r, struct buf *title, struct buf *test);
void explore_run_ignore(
    struct explore_run *r); /* the kind of the latest failure, from now on */

#endif
