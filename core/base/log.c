#define _POSIX_C_SOURCE 200809L
#include "core/base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core/base/escape.h"
#include "core/base/log_recent.h"
#include "core/base/log_writer.h"

static const char *const level_names[] = { "error", "warn", "info", "debug" };
static enum log_level level_max = LOG_INFO;

void log_set_level(enum log_level level)
{
    level_max = level;
}

size_t log_format(char line[LOG_LINE_BYTES], const char *level, const char *component,
                  const char *text)
{
    char when[32];
    struct timespec now;
    struct tm utc;

    clock_gettime(CLOCK_REALTIME, &now);
    gmtime_r(&now.tv_sec, &utc);
    strftime(when, sizeof when, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(line, LOG_LINE_BYTES, "time=%s.%03ldZ level=%s component=%s %s\n", when,
             now.tv_nsec / 1000000, level, component, text);
    return strlen(line);
}

void log_line(enum log_level level, const char *component, const char *format, ...)
{
    char line[LOG_LINE_BYTES], text[1800], escaped[sizeof text];
    va_list args;

    if (level > level_max) return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (char *at = text; *at != '\0'; at++) { /* one event stays one line */
        if (*at == '\n' || *at == '\r') *at = ' ';
    }
    (void) escape_copy(bytes_str(text), escaped, sizeof escaped);
    const size_t len = log_format(line, level_names[level], component, escaped);
    if (level <= LOG_WARN) log_recent_keep(bytes_of(line, len));
    log_put(line, len);
}
