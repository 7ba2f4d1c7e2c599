/* choices.h -- turns the bytes of one step into decisions.
 *
 * An input is a list of steps of STEP_BYTES each. A step reads its own bytes only, so a
 * mutation of one step does not change the meaning of the others. A step that needs more
 * decisions than it has bytes continues with a generator seeded from those bytes. */
#ifndef TESTS_FUZZ_REQUESTS_CHOICES_H
#define TESTS_FUZZ_REQUESTS_CHOICES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/base/bytes.h"
#include "core/base/rng.h"

enum { STEP_BYTES = 32 };

#define COUNT_OF(array)  (sizeof(array) / sizeof((array)[0]))
#define CHOOSE_IN(array) ((array)[choose(COUNT_OF(array))])

struct choices {
    struct reader left;
    struct rng overflow;
};

/* After choices_rewind(), the decisions since choices_mark() are made again. */
struct choices choices_mark(void);
void choices_rewind(struct choices mark);

void choices_begin(const uint8_t step[STEP_BYTES]);
uint32_t choose(size_t count); /* 0 to count - 1 */
bool one_in(uint32_t count);   /* false for a zero byte, so that zeros are the plain case */

#endif
