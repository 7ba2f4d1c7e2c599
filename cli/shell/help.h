/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_SHELL_HELP_H
#define CLI_SHELL_HELP_H

/* clang-format off */
#define SHELL_HELP                                                                          \
    "Reads one command per line, without the \"tidelock\" prefix. Tab completes commands,\n" \
    "flags, paths and recipes. `cd PATH` sets the base for relative paths, `lua LINE`\n"    \
    "runs Lua with a connection in the variable c, and `help` lists all commands. If the\n" \
    "input is a pipe or a file, the shell stops at the first command that fails and exits\n" \
    "with its status. The history is saved in $TIDELOCK_HISTORY (default\n"                 \
    "~/.tidelock_history), except for lines that start with a space."

#define COMPLETION_HELP                                                                     \
    "The Tidelock packages install the completion scripts. To load a script manually,\n"    \
    "run the line for your shell:\n"                                                        \
    "  source <(tidelock completion bash)\n"                                                \
    "  source <(tidelock completion zsh)\n"                                                 \
    "  tidelock completion fish | source\n"                                                 \
    "\n"                                                                                    \
    "Paths and recipe names are fetched from the cluster. The form with -- WORDS is used\n" \
    "by the scripts themselves: it prints the possible completions of the last word in\n"   \
    "WORDS."

#define MAN_HELP                                                                            \
    "Prints the page in roff format. Without COMMAND, prints the overview page. Example:\n" \
    "  tidelock man lock | man -l -"
/* clang-format on */

#endif
