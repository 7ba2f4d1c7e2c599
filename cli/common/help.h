/* help.h -- the long help texts that several commands share. */
#ifndef CLI_COMMON_HELP_H
#define CLI_COMMON_HELP_H

/* clang-format off */
#define WRITE_HELP                                                                          \
    "The write is applied at most once, even if tidelock retries it after a failure. If\n"  \
    "no response arrives within --timeout, the write may or may not have been applied.\n"   \
    "The command then reports an unknown outcome and exits with status 3."

#define DATA_HELP                                                                           \
    "Pass - as DATA to read standard input, or --file F to read a file. If DATA starts\n"   \
    "with a hyphen, put the separator -- before it.\n"
/* clang-format on */

#endif
