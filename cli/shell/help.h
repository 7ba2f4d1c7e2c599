/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_SHELL_HELP_H
#define CLI_SHELL_HELP_H

/* clang-format off */
#define SHELL_HELP                                                                          \
    "Reads one command per line, without the \"tidelock\" prefix. Tab completes commands,\n" \
    "flags, paths and recipes. The shell adds these commands:\n"                            \
    "  cd PATH    set the base for relative paths\n"                                        \
    "  lua LINE   run Lua code; the variable c holds a connection to the cluster\n"         \
    "  help       list all commands\n"                                                      \
    "\n"                                                                                    \
    "If the input is a pipe or a file, the shell stops at the first command that fails,\n"  \
    "and exits with that command's status.\n"                                               \
    "\n"                                                                                    \
    "The history is saved in $TIDELOCK_HISTORY (default ~/.tidelock_history). Lines that\n" \
    "start with a space are not saved."

#define COMPLETION_HELP                                                                     \
    "The Tidelock packages install the completion scripts. To load a script manually,\n"    \
    "run the line for your shell:\n"                                                        \
    "  source <(tidelock completion bash)\n"                                                \
    "  source <(tidelock completion zsh)\n"                                                 \
    "  tidelock completion fish | source\n"                                                 \
    "\n"                                                                                    \
    "Paths and recipe names are fetched from the cluster.\n"                                \
    "\n"                                                                                    \
    "You never need to pass -- WORDS yourself. The scripts use it to get the completions\n" \
    "for a partly typed command line."

#define MAN_HELP                                                                            \
    "Prints the page in roff format. Without COMMAND, prints the overview page. Example:\n" \
    "  tidelock man lock | man -l -"
/* clang-format on */

#endif
