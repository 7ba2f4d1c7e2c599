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
        16, /* a call of `counter` asks: goes with one of the others */
};

struct permission_model;

struct permission_model *permission_model_new(void);
void permission_model_free(struct permission_model *b);

/* Rules that nobody had before, as text. */
void permission_model_draw(struct permission_model *b, struct rng *rng, struct buf *text);
void permission_model_note(struct permission_model *b, uint64_t zxid, const struct op *op);
/* In the state that this transaction left. */
bool permission_model_may(const struct permission_model *b, uint64_t zxid, uint64_t key,
                          unsigned words, struct bytes path);
/* Some rule of his denies something: then a subtree may be refused for what is in it. */
bool permission_model_denies(const struct permission_model *b, uint64_t zxid, uint64_t key);

#endif
