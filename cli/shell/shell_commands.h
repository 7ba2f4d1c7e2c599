/* shell_commands.h -- the rows of the table in main.c for what makes the others handy: the
 * shell, completion, manual pages, transactions, subtrees as JSON. */
#ifndef CLI_SHELL_SHELL_COMMANDS_H
#define CLI_SHELL_SHELL_COMMANDS_H

#include "cli/commands.h"

/* clang-format off */
#define TXN_WRITE_HELP                                                                      \
    "The write is applied at most once, even if it is retried after a failure. If it was\n" \
    "sent but no response arrives within --timeout, the command reports an unknown\n"       \
    "outcome and exits with status 3."

#define TXN_HELP                                                                            \
    "Each OP is one quoted argument: create, set, delete, touch, copy, get or stat, with\n" \
    "the same arguments and flags as the command of that name. An OP can also be a\n"       \
    "condition: \"check PATH [--version N]\" or \"absent PATH\". If any operation fails,\n" \
    "none is applied; a failed condition gives exit status 5. Without OP, operations are\n" \
    "read from standard input, one per line. Prints the created paths and the data that\n"  \
    "was read.\n"                                                                           \
    "\n"                                                                                    \
    "Example:\n"                                                                            \
    "  tidelock txn 'absent /blue' 'create /green on'\n"                                    \
    "\n" TXN_WRITE_HELP

#define EXPORT_JSON_HELP                                                                    \
    "Prints {\"path\", \"zxid\", \"nodes\": [{\"path\", \"data\" (or \"data_base64\")}]}\n" \
    "with one node per line, for `tidelock import json`. Ephemeral nodes are skipped, and\n" \
    "an export of / skips /tidelock. Nodes are read in consistent pages of 1,000; the\n"    \
    "command warns if the tree changed between pages."

#define IMPORT_JSON_HELP                                                                    \
    "By default, creates missing nodes and replaces data that differs, but deletes\n"       \
    "nothing. --mirror also deletes nodes that are not in the file. PATH replaces the\n"    \
    "path that was exported. Up to 500 changes are applied in one transaction, and larger\n" \
    "imports in steps; if the command is interrupted, run it again. A node that another\n"  \
    "client changes during the import is not overwritten, and the exit status is 5."

#define SHELL_HELP                                                                          \
    "Reads one command per line, without the \"tidelock\" prefix. Tab completes commands,\n" \
    "flags, paths and recipes. `cd PATH` sets the base for relative paths, `lua LINE`\n"    \
    "runs Lua with a connection in the variable c, and `help` lists all commands. If the\n" \
    "input is a pipe, the shell exits with the status of the last command. The history is\n" \
    "saved in $TIDELOCK_HISTORY (default ~/.tidelock_history), except for lines that\n"     \
    "start with a space."

#define COMPLETION_HELP                                                                     \
    "The packages install completion. To load it manually, run the line for your shell:\n"  \
    "  source <(tidelock completion bash)\n"                                                \
    "  source <(tidelock completion zsh)\n"                                                 \
    "  tidelock completion fish | source\n"                                                 \
    "\n"                                                                                    \
    "Paths and recipe names are fetched from the cluster. With the words of a command\n"    \
    "line after --, prints the completions for the last word."

#define MAN_HELP                                                                            \
    "Prints the page in roff format. Without COMMAND, prints the overview page. Example:\n" \
    "  tidelock man lock | man -l -"

#define SHELL_COMMANDS                                                                      \
    { TOPIC_SHELL, "shell", "", "start an interactive shell with completion and Lua",       \
      SHELL_HELP, 0, 0, 0, false, command_shell },                                          \
    { TOPIC_SHELL, "completion", "bash|zsh|fish [-- WORDS ...]",                            \
      "print a shell completion script", COMPLETION_HELP, 0,                                \
      1, 1, true, command_completion },                                                     \
    { TOPIC_SHELL, "man", "[COMMAND]", "print the manual page of a command", MAN_HELP,      \
      FLAG_BIT(MAN_DIR), 0, 2, false, command_man },                                        \
    { TOPIC_NODES, "txn", "[OP ...]", "run several operations as one atomic transaction",   \
      TXN_HELP, FLAG_BIT(GUARD), 0, OPTIONS_WORDS_MAX, false, command_txn },                \
    { TOPIC_BACKUP, "export json", "PATH", "export a subtree as JSON", EXPORT_JSON_HELP,    \
      FLAG_BIT(ANY), 1, 1, false, command_export_json },                                    \
    { TOPIC_BACKUP, "import json", "FILE|- [PATH]",                                         \
      "import a subtree from the output of `export json`", IMPORT_JSON_HELP,                \
      FLAG_BIT(MIRROR) | FLAG_BIT(DRY_RUN), 1, 2, false, command_import_json },
/* clang-format on */

#endif
