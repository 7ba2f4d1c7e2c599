/* permission_model.h -- the simulator's independent model of which user may do what at
 * each zxid.
 *
 * The model generates the rules that the administrator writes, and each rule text begins
 * with its number, so the model never parses rules. It learns from the history which
 * user has which rules and keys. It evaluates the rules line by line, without using
 * core/access. */
#ifndef TESTS_SIM_PERMISSION_MODEL_H
#define TESTS_SIM_PERMISSION_MODEL_H

#include "core/base/bytes.h"
#include "core/base/rng.h"
#include "core/tree/op.h"

enum {
    PERMISSION_MODEL_USERS = 3,
    PERMISSION_MODEL_KEYS = 6,
    PERMISSION_MODEL_KEY_FIRST = 100
};

enum permission_model_word {
    PERMISSION_MODEL_READ = 1,
    PERMISSION_MODEL_CREATE = 2,
    PERMISSION_MODEL_WRITE = 4,
    PERMISSION_MODEL_DELETE = 8,
    PERMISSION_MODEL_RECIPE =
        16, /* added to a permission if the recipe `counter` uses it */
};

struct permission_model;

struct permission_model *permission_model_new(void);
void permission_model_free(struct permission_model *b);

/* Generates the text of a new, unique set of rules. */
void permission_model_draw(struct permission_model *b, struct rng *rng, struct buf *text);
void permission_model_note(struct permission_model *b, uint64_t zxid, const struct op *op);
/* Evaluates the rules in the state after transaction `zxid`. */
bool permission_model_may(const struct permission_model *b, uint64_t zxid, uint64_t key,
                          unsigned words, struct bytes path);
/* True if the user has a deny rule, so that a subtree operation may be denied because of a
 * descendant. */
bool permission_model_denies(const struct permission_model *b, uint64_t zxid, uint64_t key);

#endif
