/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_COORDINATION_HELP_H
#define CLI_COORDINATION_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define LOCK_HELP                                                                           \
    "Waits for the lock and runs the command. The lock is released when the command and\n"  \
    "all processes that it started, including daemons, have exited. tidelock exits with\n"  \
    "the command's exit status, or with 128 + the signal number if a signal killed the\n"   \
    "command. SIGINT, SIGTERM and SIGHUP are forwarded to the command. After SIGINT or\n"   \
    "SIGTERM, processes that do not exit within --stop-timeout are killed.\n"               \
    "\n"                                                                                    \
    "The command gets these environment variables:\n"                                       \
    "  TIDELOCK_LOCK_PATH   the path to pass to --guard\n"                                  \
    "  TIDELOCK_LOCK_TOKEN  the fencing token, for --guard and for other services\n"        \
    "  TIDELOCK_SERVERS     the server list\n"                                              \
    "\n"                                                                                    \
    "If the session cannot be renewed, or tidelock is stopped or killed, the command's\n"   \
    "processes are stopped (SIGTERM, then SIGKILL) before another client can acquire the\n" \
    "lock. The exit status is then 1. tidelock cannot kill processes that run as another\n" \
    "user, for example through sudo. It reports them and keeps the lock until they exit,\n" \
    "provided that the servers remain reachable.\n"                                         \
    "\n"                                                                                    \
    "--wait MS limits the wait for the lock, and --wait 0 does not wait. If another\n"      \
    "client still holds the lock, the exit status is 5 (or --conflict-status); --quiet\n"   \
    "suppresses the message.\n"                                                             \
    "\n"                                                                                    \
    "All clients that lock the same PATH must use the same kind of lock:\n"                 \
    "  plain lock       one holder (the default)\n"                                         \
    "  semaphore        up to N holders (--limit N)\n"                                      \
    "  read-write lock  any number of readers (--shared), or one writer (--exclusive)\n"    \
    "\n"                                                                                    \
    "With several PATHs (up to 64), all locks are acquired together, without deadlock.\n"   \
    "They share one fencing token. TIDELOCK_LOCK_PATH then refers to the lock whose path\n" \
    "sorts first. To guard a write with one of the other locks, pass --guard\n"             \
    "PATH/holder:TOKEN.\n"                                                                  \
    "\n"                                                                                    \
    "--max-hold MS stops the command after MS milliseconds (SIGTERM, then SIGKILL), and\n"  \
    "the exit status is 1. If the tidelock process hangs, the servers revoke the lock\n"    \
    "after MS plus a quarter of --session-timeout. The lock then stays unavailable for\n"   \
    "the time given by --delay.\n"                                                          \
    "\n"                                                                                    \
    "Example of a write that succeeds only while the lock is held:\n"                       \
    "  tidelock lock /locks/report -- sh -c \\\n"                                           \
    "    'tidelock create /report done --guard \"$TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN\"'"

#define ELECT_HELP                                                                          \
    "Enters the election at PATH, waits to become leader, runs the command, and resigns\n"  \
    "when the command exits. Child processes, signals and the exit status are handled as\n" \
    "in `tidelock lock`. The command gets TIDELOCK_ELECTION_PATH,\n"                        \
    "TIDELOCK_ELECTION_TOKEN and TIDELOCK_SERVERS in its environment. --wait MS limits\n"   \
    "the wait, and --wait 0 does not wait. If another client is still the leader, the\n"    \
    "exit status is 5 (or --conflict-status).\n"                                            \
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
    "Pass - as VALUE to read standard input. To read a file, pass @FILE as VALUE, or use\n" \
    "--file FILE. Prints the new version number.\n"                                                                 \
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
    "one at a time: each waits until the previous command and its background processes\n"   \
    "have exited. Processes that are still running when the watch exits are stopped.\n"     \
    "\n"                                                                                    \
    "--member NAME is for gradual rollouts, in which the `rollout` recipe gives a new\n"    \
    "value to the members of a group in stages. The command prints:\n"                      \
    "  - the value that the member NAME should use, and again whenever it changes\n"        \
    "  - the new value, with \"new\" as its VERSION, when a rollout reaches that member\n"  \
    "  - the old value, if the rollout is stopped"

#define CONFIG_DIFF_HELP                                                                    \
    "FROM and TO are version numbers. TO defaults to the newest version, and FROM to the\n" \
    "version before TO. Prints \"- LINE\" for removed lines, \"+ LINE\" for added lines\n"  \
    "and \"  LINE\" for context, or nothing if the versions are equal. The exit status\n"   \
    "is 0 whether or not the versions differ. The command fails if more than 150 lines\n"   \
    "differ (a changed line counts twice), or if a version has more than 6000 lines."
/* clang-format on */

#endif
