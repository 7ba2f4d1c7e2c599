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
    "Undoes the latest change of the node, including its deletion. With --at, it undoes\n"  \
    "all changes after that moment. With --recursive, it does the same for the subtree.\n"  \
    "\n"                                                                                    \
    "The writes are ordinary ones, which fail if somebody changes a node first. Without\n"  \
    "--at, they are one transaction. With --at, you can repeat an interrupted revert.\n"    \
    WRITE_HELP

#define FORGET_HELP                                                                         \
    "Use it for a secret that was written by mistake. First overwrite or delete the\n"      \
    "node, because that change records the old value again. The history keeps a note of\n"  \
    "who erased it. The transaction log, archives and backups are not changed.\n"           \
    "\n"                                                                                    \
    "It fails while a configuration at the path has old versions, and tells what to do."
/* clang-format on */

#endif
