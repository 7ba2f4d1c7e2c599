/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_COORDINATION_HELP_H
#define CLI_COORDINATION_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define LOCK_HELP                                                                           \
    "Waits for the lock and runs the command. The lock is released when the command and\n"  \
    "all processes that it started, including daemons, have exited. tidelock exits with\n"  \
    "the command's exit status, or with 128 + N if signal N killed the command.\n"          \
    "\n"                                                                                    \
    "SIGINT, SIGTERM and SIGHUP are forwarded to the command. After SIGINT or SIGTERM,\n"   \
    "processes that do not exit within --stop-timeout are killed. The command also gets\n"  \
    "SIGTERM when a recipe asks the holder to stop.\n"                                      \
    "\n"                                                                                    \
    "Writes that the command makes with tidelock fail once the lock is lost, unless they\n" \
    "pass --guard none. The command gets these environment variables:\n"                    \
    "  TIDELOCK_LOCK_PATH   the holder node\n"                                              \
    "  TIDELOCK_LOCK_TOKEN  the fencing token, for other services\n"                        \
    "  TIDELOCK_GUARDS      the enclosing locks, which guard the writes\n"                  \
    "  TIDELOCK_SERVERS     the server list\n"                                              \
    "\n"                                                                                    \
    "If the session cannot be renewed, or tidelock is stopped or killed:\n"                 \
    "  - The command's processes are stopped (SIGTERM, then SIGKILL) before another\n"      \
    "    client can acquire the lock. The exit status is 1.\n"                              \
    "  - Processes of another user (started with sudo, for example) cannot be killed.\n"    \
    "    tidelock reports them, and keeps the lock until they exit, as long as it can\n"    \
    "    reach the servers.\n"                                                              \
    "\n"                                                                                    \
    "--wait limits the wait for the lock, and --wait 0 does not wait. Without --wait,\n"    \
    "an explicit --timeout limits it. If another client still holds the lock, the exit\n"   \
    "status is 5 (or --conflict-status); --quiet suppresses the message. If no server is\n" \
    "up, tidelock waits for one during --wait, or else during --timeout.\n"                 \
    "\n"                                                                                    \
    "All clients that lock the same PATH must use the same kind of lock:\n"                 \
    "  plain lock       one holder (the default)\n"                                         \
    "  semaphore        up to N holders (--limit N)\n"                                      \
    "  read-write lock  any number of readers (--shared), or one writer (--exclusive)\n"    \
    "\n"                                                                                    \
    "With several PATHs (up to 64), all locks are acquired together, without deadlock.\n"   \
    "They share one fencing token. TIDELOCK_LOCK_PATHS lists their holder nodes, one per\n" \
    "line.\n"                                                                               \
    "\n"                                                                                    \
    "--max-hold stops the command after that time (SIGTERM, then SIGKILL), with\n"          \
    "exit status 1. The servers enforce this limit even if tidelock itself hangs: they\n"   \
    "revoke the lock a quarter of --session-timeout later. Other clients can\n"             \
    "acquire it when --delay has also passed.\n"                                            \
    "\n"                                                                                    \
    "--call holds the grant of any recipe function that declares one. TIDELOCK_LOCK_RESULT\n"\
    "is the function's result as JSON, and TIDELOCK_LOCK_PATHS lists the holder nodes:\n"   \
    "  tidelock lock --call mylock.acquire '{\"path\": \"/a\"}' -- ./job\n"                 \
    "\n"                                                                                    \
    "--keep leaves the lock held after tidelock has exited, for up to 30 days:\n"           \
    "  handle=$(tidelock lock /fleet/rack7 --keep 30m)\n"                                   \
    "  tidelock unlock \"$handle\"     (see also `tidelock renew`)\n"                        \
    "\n"                                                                                    \
    "Example of a write that succeeds only while the lock is held:\n"                       \
    "  tidelock lock /locks/report -- tidelock create /report done"

#define RENEW_HELP                                                                          \
    "Restarts the time of --keep. Fails with guard_failed if the lock is no longer held.\n" \
    "\n"                                                                                    \
    "The command gets TIDELOCK_LOCK_TOKEN, and its writes to Tidelock fail once the lock\n" \
    "is lost. The lock is not renewed while it runs, and a loss does not stop it:\n"        \
    "  tidelock renew \"$handle\" -- tidelock set /fleet/state rebooted"

#define ELECT_HELP                                                                          \
    "Enters the election at PATH, waits to become leader, runs the command, and resigns\n"  \
    "when the command exits. Writes, child processes, signals and the exit status are\n"    \
    "handled as in `tidelock lock`.\n"                                                      \
    "\n"                                                                                    \
    "The command gets the environment variables TIDELOCK_ELECTION_PATH,\n"                  \
    "TIDELOCK_ELECTION_TOKEN and TIDELOCK_SERVERS.\n"                                       \
    "\n"                                                                                    \
    "--wait (or else --timeout) limits the wait, and --wait 0 does not wait. If another\n"   \
    "client is still the leader, the exit status is 5 (or --conflict-status). If the\n"     \
    "leadership is lost, the next candidate waits for --delay.\n"                           \
    "\n"                                                                                    \
    "--call campaigns with your own recipe's function, as in `tidelock lock`. --value\n"    \
    "becomes its argument `value`:\n"                                                       \
    "  tidelock elect --call zoned.campaign '{\"path\": \"/db\", \"zone\": \"a\"}' -- ./db\n" \
    "\n"                                                                                    \
    "--observe runs no command. It prints a line whenever the leader or its value\n"        \
    "changes, until interrupted:\n"                                                         \
    "  TOKEN SESSION VALUE  the leader's fencing token, session ID and value (as JSON)\n"   \
    "  none                 there is no leader\n"                                           \
    "With -o json, each line has the fields \"token\", \"session\", \"value\" and \"since\".\n" \
    "\n"                                                                                    \
    "Example of a write that succeeds only while this client is the leader:\n"              \
    "  tidelock elect /leaders/mail -- tidelock create /mail sent"

#define QUEUE_WORK_HELP                                                                     \
    "Claims the items of the queue at PATH, and runs the command for each, with the item\n" \
    "on its standard input. Exit status 0 finishes the item. Any other status, or a run\n" \
    "longer than --max-hold, delivers it again after --retry-delay. Status 65 makes it a\n" \
    "dead letter at once. The worker keeps running through outages.\n"                      \
    "\n"                                                                                    \
    "Writes that the command makes with tidelock fail once its claim is lost, and the\n"    \
    "command is then stopped. It gets these environment variables:\n"                       \
    "  TIDELOCK_QUEUE_ID        the ID of the item, if it has one\n"                        \
    "  TIDELOCK_QUEUE_ATTEMPTS  the number of this attempt\n"                               \
    "  TIDELOCK_QUEUE_PATH      the node of the claim\n"                                    \
    "  TIDELOCK_QUEUE_TOKEN     the fencing token of the claim\n"                           \
    "\n"                                                                                    \
    "After SIGINT or SIGTERM, running commands may finish, and the exit status is 0. After\n" \
    "--stop-timeout or a second signal they are stopped, and their items are returned\n"    \
    "without using an attempt, whatever their exit status."

#define CONFIG_PUT_HELP                                                                     \
    "Pass - as VALUE to read standard input. To read a file, pass @FILE as VALUE, or use\n" \
    "--file FILE. Prints the new version number. With --version 0, it writes only if\n"   \
    "there is no value yet.\n"                                                              \
    WRITE_HELP

#define CONFIG_GET_HELP                                                                     \
    "Prints the value unchanged, followed by a newline if the output is a terminal.\n"      \
    "-o json prints an object with the fields \"path\", \"version\", \"data\", \"zxid\",\n" \
    "\"time\", \"size\" and \"session\". Binary data is in \"data_base64\" instead of \"data\"."

#define CONFIG_WATCH_HELP                                                                   \
    "Prints the newest version and then each later version, until interrupted. Each line\n" \
    "is \"VERSION VALUE\", with VALUE as JSON. Versions that are no longer stored are\n"    \
    "skipped and reported on standard error.\n"                                             \
    "\n"                                                                                    \
    "--version N starts after version N.\n"                                                 \
    "\n"                                                                                    \
    "-o json prints one object per line, in the format of `tidelock config get`.\n"         \
    "\n"                                                                                    \
    "--exec runs a command for every version, with the value on its standard input and\n"   \
    "TIDELOCK_CONFIG_PATH and TIDELOCK_CONFIG_VERSION in its environment. Commands run\n"   \
    "one at a time, and may leave daemons running. A failed command is repeated, after a\n" \
    "pause of 1 to 30 seconds, until it succeeds or a newer version exists. A command is\n" \
    "stopped when a newer version has waited for --stop-timeout. In both cases, the next\n" \
    "command gets the newest version.\n"                                                    \
    "\n"                                                                                    \
    "--member NAME is for gradual rollouts, in which the `rollout` recipe gives a new\n"    \
    "value to a few group members at a time. The command prints the value that member\n"    \
    "NAME should use, and prints it again whenever it changes:\n"                           \
    "  - when a rollout reaches the member: the new value, with \"new\" as its VERSION\n"   \
    "  - when the rollout is stopped: the old value"

#define CONFIG_DIFF_HELP                                                                    \
    "FROM and TO are version numbers. By default, TO is the newest version, and FROM is\n"  \
    "the version before TO.\n"                                                              \
    "\n"                                                                                    \
    "Prints \"- LINE\" for removed lines, \"+ LINE\" for added lines and \"  LINE\" for\n"  \
    "context. The exit status is 0 whether or not the versions differ.\n"                   \
    "\n"                                                                                    \
    "The command fails if a comparison exceeds one of these limits:\n"                      \
    "  - 6000 lines in either version\n"                                                    \
    "  - 150 added and removed lines in total"
/* clang-format on */

#endif
