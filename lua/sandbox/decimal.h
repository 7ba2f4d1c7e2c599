/* decimal.h -- floats and their decimal text, exactly.
 *
 * What it is: the same texts and the same numbers as the C library gives, in a fifth of the
 * time for those that people write: 15 to 17 digits, without an exponent. The C library
 * does the rest. Integers of 128 bits hold all that is compared, so nothing is rounded on
 * the way and every machine agrees. */
#ifndef LUA_SANDBOX_DECIMAL_H
#define LUA_SANDBOX_DECIMAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DECIMAL_TEXT_MAX = 40 };

/* The fewest digits from 15 on that give the same number again, without zeros at the end,
 * and with a point or an exponent, so that it stays a float. Returns how many characters;
 * there is no end mark. `number` is finite. */
size_t decimal_put(char text[DECIMAL_TEXT_MAX], double number);

/* The number nearest to digits * 10^-places. False: that takes the C library. */
bool decimal_read(uint64_t digits, unsigned places, double *number);

#endif
