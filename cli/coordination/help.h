/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_COORDINATION_HELP_H
#define CLI_COORDINATION_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define LOCK_HELP                                                                           \
    "Waits for the lock and runs the command. The lock is released when the command and\n" \
    "all processes that it started, including daemons, have exited. The exit status is\n" \
    "the command's, or 128 + the signal number if a signal killed it. INT, TERM and HUP\n" \
    "are forwarded; processes still running --stop-timeout after INT or TERM are killed.\n\n" \
    "The command gets these environment variables:\n" \
    "  TIDELOCK_LOCK_PATH   the path to pass to --guard\n" \
    "  TIDELOCK_LOCK_TOKEN  the fencing token, for --guard and for other services\n" \
    "  TIDELOCK_SERVERS     the server list\n\n" \
    "If the session cannot be renewed, or tidelock is stopped or killed, the command's\n" \
    "processes are stopped (TERM, then KILL) before another client can acquire the lock,\n" \
    "and the exit status is 1. Processes of another user (sudo) cannot be killed:\n" \
    "tidelock reports them and holds the lock while they run and the servers are\n" \
    "reachable.\n\n" \
    "--wait MS limits the wait for the lock, and --wait 0 does not wait. If another\n" \
    "client still holds the lock, the exit status is 5 (or --conflict-status); --quiet\n" \
    "suppresses the message. --limit N allows N holders at a time. --shared allows any\n" \
    "number of holders, except while one holds the lock with --exclusive. All clients of a\n" \
    "PATH must use the same kind of lock: a plain lock, a semaphore (--limit) or a\n" \
    "read-write lock (--shared and --exclusive).\n\n" \
    "With several PATHs (up to 64), all locks are acquired together, without deadlock.\n" \
    "They share one token. TIDELOCK_LOCK_PATH is the guard path of the lock whose path\n" \
    "sorts first. The guard path of any other lock is PATH/holder.\n\n" \
    "--max-hold MS stops the command after MS milliseconds (TERM, then KILL), and the exit\n" \
    "status is 1. If the tidelock process hangs, the servers revoke the lock after MS plus\n" \
    "a quarter of --session-timeout. The lock delay then applies.\n\n" \
    "Example of a write that succeeds only while the lock is held:\n" \
    "  tidelock lock /locks/report -- sh -c \\\n" \
    "    'tidelock create /report done --guard \"$TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN\"'"

#define ELECT_HELP                                                                          \
    "Enters the election at PATH, waits to become leader, runs the command, and resigns\n"  \
    "when the command exits. Supervision, signals and the exit status work as in\n"         \
    "`tidelock lock`. The command gets TIDELOCK_ELECTION_PATH, TIDELOCK_ELECTION_TOKEN\n"   \
    "and TIDELOCK_SERVERS in its environment. --wait MS limits the wait, and --wait 0\n"    \
    "does not wait. If another client is still the leader, the exit status is 5 (or\n"      \
    "--conflict-status).\n"                                                                 \
    "\n"                                                                                    \
    "--observe runs no command. Until interrupted, it prints \"TOKEN SESSION VALUE\"\n"     \
    "(VALUE as JSON) whenever the leader or its value changes, and \"none\" when there is\n" \
    "no leader. -o json prints {\"token\", \"session\", \"value\", \"since\"} on each\n"    \
    "line.\n"                                                                               \
    "\n"                                                                                    \
    "Example of a write that succeeds only while this client is the leader:\n"              \
    "  tidelock elect /leaders/mail -- sh -c 'tidelock create /mail sent \\\n"              \
    "    --guard \"$TIDELOCK_ELECTION_PATH:$TIDELOCK_ELECTION_TOKEN\"'"

#define CONFIG_PUT_HELP                                                                     \
    "Pass - as VALUE to read standard input, or --file F or @F to read a file. Prints the\n" \
    "new version number.\n"                                                                 \
    WRITE_HELP

#define CONFIG_GET_HELP                                                                     \
    "Prints the value unchanged, followed by a newline if the output is a terminal.\n"      \
    "-o json prints {\"path\", \"version\", \"data\" (or \"data_base64\"), \"zxid\",\n"     \
    "\"time\", \"size\", \"session\"}."

#define CONFIG_WATCH_HELP                                                                   \
    "Prints the newest version and then each later version as \"VERSION VALUE\" (VALUE as\n" \
    "JSON), until interrupted. --version N starts after version N. Every version that is\n" \
    "still stored is printed; gaps are reported on standard error. -o json prints one\n"    \
    "object per line, in the format of `tidelock config get`.\n"                            \
    "\n"                                                                                    \
    "--exec runs a command for every version, with the value on its standard input and\n"   \
    "TIDELOCK_CONFIG_PATH and TIDELOCK_CONFIG_VERSION in its environment. Commands run\n"   \
    "one at a time, including their background processes. Processes that are still\n"       \
    "running when the watch exits are stopped.\n"                                           \
    "\n"                                                                                    \
    "--member NAME prints the value that this member should use, and prints again\n"        \
    "whenever that value changes. When a rollout (the rollout recipe) reaches the member,\n" \
    "the new value is printed with VERSION \"new\". If the rollout is stopped, the old\n"   \
    "value is printed."

#define CONFIG_DIFF_HELP                                                                    \
    "FROM and TO are version numbers. TO defaults to the newest version, and FROM to the\n" \
    "version before TO. Prints \"- LINE\" for removed lines, \"+ LINE\" for added lines\n"  \
    "and \"  LINE\" for context, or nothing if the versions are equal. The exit status is\n" \
    "0 in both cases. Fails if more than 150 lines differ (a changed line counts twice),\n" \
    "or if a version has more than 6000 lines."
/* clang-format on */

#endif
