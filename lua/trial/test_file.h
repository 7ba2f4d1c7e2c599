/* test_file.h -- a recipe's file of tests and explorations, loaded into a sandbox, and the trial on
 * which they run. tests.c and explore.c drive it. */
#ifndef LUA_TRIAL_TEST_FILE_H
#define LUA_TRIAL_TEST_FILE_H

#include "core/base/rng.h"
#include "lua/trial/bindings.h"
#include "lua/trial/monitor.h"
#include "lua/trial/tests.h"

enum { MOVE_PICKS_MAX = 29, MOVE_CHOICES_MAX = 255 };

/* One step of an exploration: an action, and what each of its calls of pick() returns. */
struct step_move {
    uint16_t action; /* from 1 */
    uint8_t picks_count;
    uint8_t picks[MOVE_PICKS_MAX]; /* from 0 */
};

/* The picks of the step that is running. Those that `move` lacks are appended to it. */
struct choices {
    struct step_move move;
    uint8_t made;
    uint8_t counts[MOVE_PICKS_MAX]; /* how many choices each pick had */
    struct rng *rng;                /* for the missing picks; NULL: the first choice */
};

struct test_file {
    const struct trial_tests *tests;
    struct sandbox sandbox;
    struct trial_bindings bindings;
    struct trial trial;
    bool has_trial;
    struct monitor monitor;
    struct choices choices;
    struct buf said;    /* by print() */
    struct buf message; /* why the latest function here returned false */
};

/* `f` must not move. Always call test_file_close(). */
bool test_file_open(struct test_file *f, const struct trial_tests *tests);
void test_file_close(struct test_file *f);

/* Calls `function` in the sandbox, with `ctx` as a light userdata. */
bool test_file_call(struct test_file *f, lua_CFunction function, void *ctx);
/* Inside such a call: pushes a field of the table that trial.lua returns and exploration.lua extends. */
void test_file_push(lua_State *L, const char *name);

/* Replaces the trial with an empty one, made by trial_init() or trial_init_high(). */
void test_file_new_trial(struct test_file *f, void (*init)(struct trial *t));
/* Stores one recipe, or all recipes under test, as a client does. */
bool test_file_put(struct test_file *f, struct bytes name, struct bytes source);
bool test_file_put_recipes(struct test_file *f);

#endif
