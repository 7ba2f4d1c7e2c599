/* permission_model.h -- a rule book of the simulator's own: who might do what at which zxid.
 *
 * It draws the rules that an administrator writes, so it needs to read none of their text:
 * each text begins with its number. Who has which rules, and whose a key is, it notes from
 * the history. What they say is judged here line by line; nothing of core/access is used.
 */
#ifndef TESTS_SIM_PERMISSION_MODEL_H
#define TESTS_SIM_PERMISSION_MODEL_H

#include "core/base/bytes.h"
#include "core/base/rng.h"
#include "core/tree/op.h"

enum { BOOK_USERS = 3, BOOK_KEYS = 6, BOOK_KEY_FIRST = 100 };

enum book_word {
    BOOK_READ = 1,
    BOOK_CREATE = 2,
    BOOK_WRITE = 4,
    BOOK_DELETE = 8,
    BOOK_RECIPE = 16, /* a call of `counter` asks: goes with one of the others */
};

struct book;

struct book *book_new(void);
void book_free(struct book *b);

/* Rules that nobody had before, as text. */
void book_draw(struct book *b, struct rng *rng, struct buf *text);
void book_note(struct book *b, uint64_t zxid, const struct op *op);
/* In the state that this transaction left. */
bool book_may(const struct book *b, uint64_t zxid, uint64_t key, unsigned words,
              struct bytes path);
/* Some rule of his denies something: then a subtree may be refused for what is in it. */
bool book_denies(const struct book *b, uint64_t zxid, uint64_t key);

#endif
