/* told.h -- what a test was told by callbacks, as one line of text. A program or a rig
 * includes it once and has its own. */
#ifndef TESTS_LIB_TOLD_H
#define TESTS_LIB_TOLD_H

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static char told_text[1 << 14];

static void tell(const char *format, ...) __attribute__((format(printf, 1, 2)));

static void tell(const char *format, ...)
{
    const size_t at = strlen(told_text);
    va_list args;

    va_start(args, format);
    vsnprintf(told_text + at, sizeof told_text - at, format, args);
    va_end(args);
}

/* All that was told since the last call; borrowed until the next one. */
static const char *told(void)
{
    static char taken[sizeof told_text];

    strcpy(taken, told_text);
    told_text[0] = '\0';
    return taken;
}

#endif
