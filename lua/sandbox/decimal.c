#include "lua/sandbox/decimal.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

__extension__ typedef unsigned __int128 wide;

enum {
    MANTISSA_BITS = 53,
    DIGITS_MIN = 15, /* what any float keeps; 17 tell all of them apart */
    DIGITS_MAX = 17,
    TENS_MAX = 19, /* powers of ten in 64 bits */
};

static const uint64_t TENS[TENS_MAX + 1] = { 1,
                                             10,
                                             100,
                                             1000,
                                             10000,
                                             100000,
                                             1000000,
                                             10000000,
                                             100000000,
                                             1000000000,
                                             10000000000,
                                             100000000000,
                                             1000000000000,
                                             10000000000000,
                                             100000000000000,
                                             1000000000000000,
                                             10000000000000000,
                                             100000000000000000,
                                             1000000000000000000,
                                             10000000000000000000u };

/* --- to text --- */

/* `mantissa` / 2^shift, both exact. */
struct fraction {
    uint64_t mantissa;
    int shift;
};

static struct fraction fraction_of(double size)
{
    enum { STORED_BITS = MANTISSA_BITS - 1, BIAS = 1023 };
    uint64_t bits;

    memcpy(&bits, &size, sizeof bits);
    return (struct fraction){ (bits & (((uint64_t) 1 << STORED_BITS) - 1)) |
                                  (uint64_t) 1 << STORED_BITS,
                              STORED_BITS + BIAS - (int) (bits >> STORED_BITS) };
}

/* How many decimals leave `digits` digits, of a size from 10^-4 to below 10^15. */
static int places_for(double size, int digits)
{
    static const double steps[] = { 1e-3, 1e-2, 1e-1, 1e0,  1e1, 1e2, 1e3,
                                    1e4,  1e5,  1e6,  1e7,  1e8, 1e9, 1e10,
                                    1e11, 1e12, 1e13, 1e14, 1e15 };
    int before = -3; /* digits before the point, or minus the zeros behind it */

    for (const double *step = steps; size >= *step; step++) before++;
    return digits - before;
}

/* Is `rounded` / 10^places, of which `scaled` / 2^shift is the exact value, nearest to this
 * fraction of all floats? Half way belongs to the even one. */
static bool gives_again(struct fraction f, wide scaled, uint64_t rounded, wide ten)
{
    const wide back = (wide) rounded << f.shift;
    const wide off = back > scaled ? back - scaled : scaled - back;
    /* Below a power of two the next float is only half as far away. */
    const bool is_near = back < scaled && f.mantissa == (uint64_t) 1 << (MANTISSA_BITS - 1);
    const wide twice = off << (is_near ? 2 : 1);

    return twice < ten || (twice == ten && f.mantissa % 2 == 0);
}

static uint64_t shift_rounded(wide scaled, int shift)
{
    const wide half = (wide) 1 << (shift - 1), rest = scaled & ((half << 1) - 1);
    const uint64_t whole = (uint64_t) (scaled >> shift);

    return whole + (rest > half || (rest == half && whole % 2 == 1));
}

/* All but one of the zeros behind the point go. */
static void strip_zeros(uint64_t *digits, int *places)
{
    for (int step = 8; step > 0; step /= 2) {
        if (*places > step && *digits % TENS[step] == 0) {
            *digits /= TENS[step];
            *places -= step;
        }
    }
}

static size_t put_digits(char *text, uint64_t digits, int places)
{
    char all[DECIMAL_TEXT_MAX];
    size_t at = sizeof all;

    for (; places > 0; places--, digits /= 10) all[--at] = (char) ('0' + digits % 10);
    all[--at] = '.';
    do all[--at] = (char) ('0' + digits % 10);
    while ((digits /= 10) > 0);
    memcpy(text, all + at, sizeof all - at);
    return sizeof all - at;
}

static size_t put_plain(char *text, double size)
{
    const struct fraction f = fraction_of(size);
    const int places_min = places_for(size, DIGITS_MIN);

    for (int digits = DIGITS_MIN;; digits++) {
        int places = places_min + digits - DIGITS_MIN;
        const wide ten = places <= TENS_MAX
                             ? (wide) TENS[places]
                             : (wide) TENS[TENS_MAX] * TENS[places - TENS_MAX];
        const wide scaled = f.mantissa * ten;
        uint64_t rounded = shift_rounded(scaled, f.shift);

        if (digits < DIGITS_MAX && !gives_again(f, scaled, rounded, ten)) continue;
        if (places == 0) { /* of a whole number: there is a point in any case */
            rounded *= 10;
            places = 1;
        }
        strip_zeros(&rounded, &places);
        return put_digits(text, rounded, places);
    }
}

static size_t put_any(char *text, double number)
{
    int len = 0;

    for (int digits = DIGITS_MIN; digits <= DIGITS_MAX; digits++) {
        len = snprintf(text, DECIMAL_TEXT_MAX, "%.*g", digits, number);
        if (strtod(text, NULL) == number) break;
    }
    if (strpbrk(text, ".e") != NULL) return (size_t) len;
    memcpy(text + len, ".0", 2);
    return (size_t) len + 2;
}

size_t decimal_put(char text[DECIMAL_TEXT_MAX], double number)
{
    const double size = fabs(number);
    const bool negative = signbit(number);

    if (size >= 1e15 || size < 1e-4) return put_any(text, number); /* 0, too */
    text[0] = '-';
    return negative + put_plain(text + negative, size);
}

/* --- from text --- */

/* `top` / `ten`, with bits to spare, rounded to what a float holds. */
static double divide_rounded(uint64_t digits, uint64_t ten)
{
    const int up = __builtin_clzll(digits) + 62;
    const wide top = (wide) digits << up, whole = top / ten;
    const uint64_t high = (uint64_t) (whole >> 64);
    const int bits =
        high != 0 ? 128 - __builtin_clzll(high) : 64 - __builtin_clzll((uint64_t) whole);
    const int cut = bits - MANTISSA_BITS;
    const wide half = (wide) 1 << (cut - 1), rest = whole & ((half << 1) - 1);
    uint64_t mantissa = (uint64_t) (whole >> cut);

    if (rest > half || (rest == half && (whole * ten != top || mantissa % 2 == 1)))
        mantissa++;
    return ldexp((double) mantissa, cut - up);
}

bool decimal_read(uint64_t digits, unsigned places, double *number)
{
    if (places > TENS_MAX) return false;
    /* Both sides of the division are exact, so the machine rounds once. */
    if (digits == 0 || (digits <= (uint64_t) 1 << MANTISSA_BITS &&
                        TENS[places] <= (uint64_t) 1 << MANTISSA_BITS)) {
        *number = (double) digits / (double) TENS[places];
    } else {
        *number = divide_rounded(digits, TENS[places]);
    }
    return true;
}
