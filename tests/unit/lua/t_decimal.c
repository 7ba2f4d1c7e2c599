/* t_decimal.c -- floats and their text are those of the C library.
 *
 * Method: random numbers of each kind that there is a way of its own for, and those next to
 * powers of two and ten, are compared with what snprintf() and strtod() give. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/rng.h"
#include "lua/sandbox/decimal.h"
#include "tests/lib/tap.h"

enum { ROUNDS = 100000 };

/* The fewest digits from 15 on that give the number again. */
static void text_of(double number, char text[DECIMAL_TEXT_MAX])
{
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(text, DECIMAL_TEXT_MAX, "%.*g", digits, number);
        if (strtod(text, NULL) == number) break;
    }
    if (strpbrk(text, ".e") == NULL) strcat(text, ".0");
}

static bool is_put_well(double number)
{
    char text[DECIMAL_TEXT_MAX + 1], want[DECIMAL_TEXT_MAX];

    text[decimal_put(text, number)] = '\0';
    text_of(number, want);
    if (strcmp(text, want) != 0) printf("# %a is put as %s, not %s\n", number, text, want);
    return strcmp(text, want) == 0;
}

/* Of any size from far below to far above what is written without an exponent. */
static double any_float(struct rng *r)
{
    return ldexp((double) (rng_next(r) >> 11), (int) rng_below(r, 90) - 75) *
           (rng_below(r, 2) == 0 ? 1 : -1);
}

static double few_decimals(struct rng *r)
{
    static const double tens[] = { 1, 10, 100, 1e3, 1e6 };

    return (double) (int64_t) (rng_next(r) >> rng_below(r, 60) >> 4) /
           tens[rng_below(r, 5)];
}

/* Up to three floats away from a power, where digits and distances change. */
static double beside_a_power(struct rng *r)
{
    double number = rng_below(r, 2) == 0 ? ldexp(1, (int) rng_below(r, 70) - 16)
                                         : pow(10, (double) rng_below(r, 22) - 5);

    for (uint64_t i = rng_below(r, 4); i > 0; i--) {
        number = nextafter(number, rng_below(r, 2) == 0 ? 0 : INFINITY);
    }
    return number;
}

static void numbers_are_put_as_the_library_does(void)
{
    struct rng r;
    int good = 0;

    rng_init(&r, 1);
    for (int i = 0; i < ROUNDS; i++) {
        good += is_put_well(any_float(&r)) && is_put_well(few_decimals(&r)) &&
                is_put_well(beside_a_power(&r));
    }
    IS(good, ROUNDS);
    OK(is_put_well(0));
    OK(is_put_well(-0.0));
    OK(is_put_well(5e-324));
}

static void texts_are_read_as_the_library_does(void)
{
    struct rng r;
    int good = 0;

    rng_init(&r, 2);
    for (int i = 0; i < ROUNDS; i++) {
        const uint64_t digits = rng_next(&r) >> rng_below(&r, 64);
        const unsigned places = (unsigned) rng_below(&r, 20);
        char text[64];
        double number;

        snprintf(text, sizeof text, "%llue-%u", (unsigned long long) digits, places);
        good += decimal_read(digits, places, &number) && number == strtod(text, NULL);
    }
    IS(good, ROUNDS);
}

int main(void)
{
    TEST(numbers_are_put_as_the_library_does);
    TEST(texts_are_read_as_the_library_does);
    return tap_done();
}
