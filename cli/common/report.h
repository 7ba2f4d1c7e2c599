/* report.h -- what a command tells: its exit status, its one line of error, its output.
 *
 * Errors are one line on stderr, `tidelock: <command>: <name>: <text> (<detail>)`; the exit
 * statuses are a contract with scripts and stand in the help. */
#ifndef CLI_COMMON_REPORT_H
#define CLI_COMMON_REPORT_H

#include <stdbool.h>

#include "core/base/bytes.h"

#define CLI_VERSION "0.6.0"

/* The two arguments of "%.*s", for a struct bytes or a struct buf. */
#define PRINTED(b) (int) (b).len, (const char *) (b).ptr

enum cli_exit {
    CLI_OK = 0,
    CLI_FAILED = 1,
    CLI_USAGE = 2,
    CLI_UNREACHABLE = 3,
    CLI_NOT_FOUND = 4,
    CLI_CONFLICT = 5,
    CLI_NOT_PERMITTED = 6,
    CLI_NO_QUORUM = 7,
};

enum cli_exit report_exit_of(int code);

/* Names the error on stderr and returns its exit status. `detail` may be "" or NULL. */
int report_error(const char *command, int code, const char *detail);
/* A server's message without the error's name that it may start with. */
const char *report_without_name(const char *message, int code);

/* `tidelock: <command>: usage: <text>`; returns CLI_USAGE. `command` NULL: none yet. */
int report_usage(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A line `tidelock: <command>: <text>` on stderr. */
void report_note(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Milliseconds since 1970 as a date and time of UTC, 20 characters; "-" if that is none. */
struct report_time {
    char text[24];
};
struct report_time report_time(uint64_t time_ms);

/* Writes all of `text` to stdout and returns the exit status. A full disk is an error. When
 * the reader has gone (`| head`) nothing is said, and the status is the one that a shell
 * gives to a program that SIGPIPE ended.
 *
 * On a terminal, control characters other than line endings and tabs are escaped. Files and
 * pipes get the exact bytes. A report must escape each user's text itself (escape_put()), so
 * that the text cannot forge a line. */
int report_write(const char *command, struct bytes text);
/* The same, and frees `text`. */
int report_print(const char *command, struct buf *text);
/* Like report_write(), without escaping, for text with our own colours or cursor movements. */
int report_write_raw(const char *command, struct bytes text);
/* Writes a text that has no structure, such as a script. With `json`, it is {"text": TEXT}. */
int report_write_text(const char *command, bool json, struct bytes text);

#endif
