/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_HISTORY_HELP_H
#define CLI_HISTORY_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define HISTORY_HELP                                                                        \
    "Prints the 20 newest changes, or as many as --limit says, with the time, the user,\n"  \
    "the client and the old and new value. The node need not exist any more. Changes\n"     \
    "that the server has forgotten or never saw are reported as such.\n"                    \
    "\n"                                                                                    \
    "Long values are shortened. -o json prints one object per line, with whole values."

#define REVERT_HELP                                                                         \
    "Undoes the change with the ZXID that `tidelock history` prints, or with --at all\n"    \
    "changes after a moment. FIRST..LAST names the steps of a large deletion. Without\n"    \
    "either, it shows what undoing the latest change would do, and asks. Without a\n"       \
    "terminal, it then prints the command to run, and exits with status 2.\n"               \
    "\n"                                                                                    \
    "A queue, lock, semaphore or ID sequence that is in use is skipped and named. So is\n"  \
    "a node that has changed again, and the exit status is then 5. Repeating a revert\n"    \
    "changes nothing, or continues it after an interruption.\n"                             \
    WRITE_HELP

#define FORGET_HELP                                                                         \
    "Use it for a secret that was written by mistake. First overwrite or delete the\n"      \
    "node, because that change records the old value again. The history keeps a note of\n"  \
    "who erased it. The transaction log, archives and backups are not changed.\n"           \
    "\n"                                                                                    \
    "It fails while a configuration at the path has old versions, and tells what to do."
/* clang-format on */

#endif
