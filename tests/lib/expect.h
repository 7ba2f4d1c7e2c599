/* expect.h -- assertions about byte strings, and generated text, on top of tap.h. */
#ifndef TESTS_LIB_EXPECT_H
#define TESTS_LIB_EXPECT_H

#include <stdarg.h>

#include "core/base/bytes.h"
#include "tests/lib/tap.h"

#define COUNT_OF(array)  (sizeof(array) / sizeof *(array))
#define BYTES(got, want) STR(as_text(got), want)
#define HAS(got, part)   STR(part_or_all(got, part), part)
#define LACKS(got, part) STR(strstr(got, part) == NULL ? "" : got, "")

enum { EXPECT_TEXT_BYTES = 1 << 17 };

/* The results of the functions below stay valid for the next 15 calls. */
static inline char *next_text(void)
{
    static char texts[16][EXPECT_TEXT_BYTES];
    static unsigned next;

    return texts[next++ % 16];
}

__attribute__((format(printf, 1, 2))) static inline const char *
formatted(const char *format, ...)
{
    char *text = next_text();
    va_list values;

    va_start(values, format);
    vsnprintf(text, EXPECT_TEXT_BYTES, format, values);
    va_end(values);
    return text;
}

static inline const char *as_text(struct bytes s)
{
    return s.len == 0 ? "" : formatted("%.*s", (int) s.len, (const char *) s.ptr);
}

/* `count` copies of `part`, in which each '#' stands for the number of the copy. */
static inline const char *repeated(const char *part, size_t count)
{
    char *text = next_text(), *end = text;

    for (size_t i = 0; i < count; i++) {
        for (const char *c = part; *c != '\0' && end < text + EXPECT_TEXT_BYTES - 24; c++) {
            if (*c == '#') end += snprintf(end, 24, "%zu", i);
            else *end++ = *c;
        }
    }
    *end = '\0';
    return text;
}

static inline const char *part_or_all(const char *text, const char *part)
{
    return strstr(text, part) != NULL ? part : text;
}

#endif
