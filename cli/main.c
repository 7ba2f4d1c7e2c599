/* main.c -- `tidelock`: the table of commands. Flags stand in options.h. */
#include <signal.h>

#include "cli/common/credentials.h"
#include "cli/commands.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "cli/shell/shell_commands.h"
#include "cli/common/std_fds.h"
#include "cli/common/proctitle.h"

/* clang-format off */
#define WRITE_HELP                                                                          \
    "The write is applied at most once, even if it is retried after a failure. If it was\n" \
    "sent but no response arrives within --timeout, the command reports an unknown\n"       \
    "outcome and exits with status 3."

#define DELETE_HELP                                                                         \
    "With --recursive, up to 10,000 nodes are deleted in one transaction. A larger\n"       \
    "subtree is deleted in steps, leaves first; if the command is interrupted, run it\n"    \
    "again.\n" WRITE_HELP

#define COPY_HELP                                                                           \
    "Copies up to 10,000 nodes in one transaction. Ephemeral nodes are skipped. TO must\n"  \
    "not exist, but its parent must.\n" WRITE_HELP

#define QUOTA_HELP                                                                          \
    "Limits the number of nodes at and below PATH, and the total size of their data. A\n"   \
    "value of 0 means no limit; the quota is removed when no limit remains. Without PATH,\n" \
    "lists all quotas and their usage."

#define DATA_HELP                                                                           \
    "Pass - as DATA to read standard input, or --file F to read a file. Put data that\n"    \
    "starts with - after --.\n"

#define GET_HELP                                                                            \
    "Prints the data unchanged, followed by a newline if the output is a terminal.\n"       \
    "-o json prints {\"path\", \"data\" (or \"data_base64\" if it is not UTF-8),\n"         \
    "\"stat\", \"zxid\"}."

#define LOCK_HELP                                                                           \
    "Waits for the lock and runs the command. The lock is released when the command and\n"  \
    "all processes that it started, including daemons, have exited. The exit status is\n"   \
    "the command's, or 128 + the signal number if a signal killed it. INT, TERM and HUP\n"  \
    "are forwarded; processes still running --stop-timeout after INT or TERM are killed.\n" \
    "\n"                                                                                    \
    "The command gets these environment variables:\n"                                       \
    "  TIDELOCK_LOCK_PATH   the path to pass to --guard\n"                                  \
    "  TIDELOCK_LOCK_TOKEN  the fencing token, for --guard and for other services\n"        \
    "  TIDELOCK_SERVERS     the server list\n"                                              \
    "\n"                                                                                    \
    "If the session cannot be renewed, or tidelock is stopped or killed, the command's\n"   \
    "processes are stopped (TERM, then KILL) before another client can acquire the lock,\n" \
    "and the exit status is 1. Processes of another user (sudo) cannot be killed:\n"        \
    "tidelock reports them and holds the lock while they run and the servers are\n"         \
    "reachable.\n"                                                                          \
    "\n"                                                                                    \
    "--wait MS limits the wait for the lock, and --wait 0 does not wait. If another\n"      \
    "client still holds the lock, the exit status is 5 (or --conflict-status); --quiet\n"   \
    "suppresses the message. --limit N allows N holders at a time. --shared allows any\n"   \
    "number of holders, except while one holds the lock with --exclusive. A PATH supports\n" \
    "one kind of lock (plain, --limit, or --shared and --exclusive); the other kinds are\n" \
    "rejected.\n"                                                                           \
    "\n"                                                                                    \
    "Example of a write that succeeds only while the lock is held:\n"                       \
    "  tidelock lock /locks/report -- sh -c \\\n"                                           \
    "    'tidelock create /report done --guard \"$TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN\"'"

#define MOVE_HELP                                                                           \
    "Both clusters can stay in use during the copy; run the command again to copy later\n"  \
    "changes. Ephemeral nodes are skipped. ACLs are copied. To authenticate to ZooKeeper,\n" \
    "set TIDELOCK_ZOOKEEPER_AUTH to NAME:PASSWORD, preferably of its super user. See\n"     \
    "docs/clients/zookeeper.md."

#define UPGRADE_STATUS_HELP                                                                 \
    "Until `tidelock upgrade finish`, upgraded servers write only formats that the previous\n" \
    "version can read, so you can reinstall that version. -o json prints\n"                 \
    "{\"level\", \"next\" (null: finished), \"ready\", \"open_ms\", \"servers\"}.\n"

#define UPGRADE_FINISH_HELP                                                                 \
    "Raises the format level to the newest level that all members support. Exits with 5 if a\n" \
    "member is unreachable or runs an older version, and with 0 if there is nothing to do.\n" \
    "Level 3 cannot be rolled back: older versions no longer start on this data. Save a\n"  \
    "backup first.\n"

#define UPGRADE_ROLLBACK_HELP                                                               \
    "Lowers the format level from 2 to 1, which version 0.1.0 can read. Level 1 has no users.\n" \
    "Wait until `tidelock upgrade status` shows that every server stores level 1. Fails at\n" \
    "level 3. To undo an upgrade that is not finished, do not run this command: reinstall the\n" \
    "previous version, one server at a time.\n"

#define WATCH_HELP                                                                          \
    "Prints one line per event, \"ZXID KIND PATH\", until interrupted. The node does not\n" \
    "have to exist. Events are neither lost nor duplicated when servers fail. KIND is\n"    \
    "created, changed, deleted, children, or one of:\n"                                     \
    "  armed   the first line: all changes after this zxid will be reported\n"              \
    "  lagged  changes up to this zxid may be missing; read the data again\n"               \
    "\n"                                                                                    \
    "--recursive also watches all descendants of PATH. --snapshot first prints one line\n"  \
    "of kind node for each existing node, with the zxid of its last change, and then a\n"   \
    "line of kind ready. The lines up to ready describe the tree at that zxid, and every\n" \
    "later change follows. With --snapshot, lagged means that the snapshot is printed\n"    \
    "again. --since ZXID resumes an earlier run that printed all events up to ZXID.\n"      \
    "\n"                                                                                    \
    "--value appends the data as JSON. -o json prints one object per line: {\"zxid\",\n"    \
    "\"kind\", \"path\"}, plus \"data\" (or \"data_base64\") with --value.\n"               \
    "\n"                                                                                    \
    "--exec runs a command for every event except armed, with TIDELOCK_EVENT_ZXID,\n"       \
    "TIDELOCK_EVENT_KIND and TIDELOCK_EVENT_PATH in its environment. Commands run one at\n" \
    "a time: the next event waits for the previous command and its background processes.\n" \
    "Processes that are still running when the watch exits are stopped."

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

#define RECIPE_PUT_HELP                                                                     \
    "Stores the recipe, then prints its name and the node's version. The recipe takes\n"    \
    "effect with the next call. NAME defaults to the file name without .lua. Pass - as\n"   \
    "FILE to read standard input.\n"                                                        \
    "\n"                                                                                    \
    "A recipe is rejected if it does not load, or if its tests (NAME_test.lua next to\n"    \
    "NAME.lua) fail. Overriding a built-in recipe for the first time requires --shipped,\n" \
    "because other clients may rely on it. With DIR, all recipes in the directory are\n"    \
    "stored in one transaction; if any test fails, none is stored.\n"                       \
    "\n"                                                                                    \
    WRITE_HELP

#define RECIPE_CHECK_HELP                                                                   \
    "Checks that the recipe loads, as the servers require. Reports names that are\n"        \
    "undefined in the sandbox, functions that do not exist in tx or in a library, and\n"    \
    "assignments to globals."

#define RECIPE_HISTORY_HELP                                                                 \
    "A version is identified by the zxid of the transaction that stored it. The servers\n"  \
    "keep the 20 most recent versions that were replaced or removed."

#define RECIPE_ROLLBACK_HELP                                                                \
    "ZXID identifies a version, as shown by `tidelock recipe history`. The default is the\n" \
    "most recently replaced version. The current version is added to the history. With\n"   \
    "DIR, such as ./recipes, one transaction restores the versions that were in place\n"    \
    "before the recipes in that directory were stored together.\n" WRITE_HELP

#define RECIPE_STATS_HELP                                                                   \
    "The counts start when each server starts. A blocking call runs more than once. Fuel\n" \
    "measures the work of a run; 1000000 fuel is about 10 ms. A function that repeatedly\n" \
    "exceeds its budget is throttled: its calls fail with `resting` for the time shown.\n"  \
    "For triggers, the last error is also shown. -o json prints all fields."

#define RECIPE_LOG_HELP                                                                     \
    "Each server keeps the last 256 runs that called tx:log() or failed. Prints their log\n" \
    "lines, their errors with stack traces, and their arguments if these are short. NAME\n" \
    "is a recipe or a function."

#define RECIPE_WAITING_HELP                                                                 \
    "For each call, prints since when it has been waiting on the current leader, the\n"     \
    "recipe version that it runs (see `tidelock recipe history`), and the paths that it\n"  \
    "waits for."

#define RECIPE_TEST_HELP                                                                    \
    "TESTS defaults to NAME_test.lua next to NAME.lua. Each test gets its own in-memory\n"  \
    "cluster and controls its sessions, time and leader changes. The output is TAP. With\n" \
    "DIR, runs all tests in the directory, with all of its recipes loaded."

#define RECIPE_PROFILE_HELP                                                                 \
    "Runs the function against the current tree without writing anything. For each source\n" \
    "line, prints how often it ran and the fuel and time that it used, including the\n"     \
    "functions that it called. The most expensive line comes first. ARGS is the same as\n"  \
    "for `tidelock call`."

#define TREE_HELP                                                                           \
    "PATH defaults to /. Nodes are read in consistent pages of 1,000; a write between two\n" \
    "pages may or may not appear in the output. -o json prints nested objects: {\"path\"\n" \
    "or \"name\", \"data\", \"children\": [...]}."

#define CALL_HELP                                                                           \
    "ARGS is one JSON value (default null). Pass - to read it from standard input, or\n"    \
    "--file F to read a file. The result is printed as JSON, except that a string is\n"     \
    "printed without quotes. -o json prints {\"value\", \"zxid\"}.\n"                       \
    "\n"                                                                                    \
    "The call's session closes when this command exits, which releases any lock that the\n" \
    "call acquired; use `tidelock lock` to hold a lock. Unless you pass --timeout, a call\n" \
    "can wait indefinitely.\n"                                                              \
    "\n"                                                                                    \
    "--read runs a read-only function as a query on the connected server, without a\n"      \
    "session. The query is linearizable unless you pass --any. It fails if the function\n"  \
    "writes or waits. --explain prints each step and the fuel used up to that step."

#define TRANSFER_HELP                                                                       \
    "Transfers leadership to --node N, or by default to any up-to-date server. Requests\n"  \
    "that arrive during the transfer wait for the new leader and are not lost. Prints the\n" \
    "new leader; -o json prints {\"leader\"}. A leader that receives SIGTERM transfers\n"   \
    "leadership automatically."

#define RESTART_HELP                                                                        \
    "For a rolling upgrade, run this command on all machines. The servers restart one at\n" \
    "a time, each after the previous server is back. The command fails if the restart\n"    \
    "would leave the cluster without a quorum. COMMAND defaults to `systemctl restart\n"    \
    "tidelockd`. If several servers run on this machine, select one with HOST:PORT."

#define MEMBER_ADD_HELP                                                                     \
    "Reserves an ID for a server that you will start with --join and --peer PEER. A\n"      \
    "server that joins without a reservation gets the lowest free ID."

#define MEMBER_PROMOTE_HELP                                                                 \
    "The server becomes a voter as soon as it has caught up. Servers that joined without\n" \
    "--learner are promoted automatically."

#define MEMBER_REMOVE_HELP                                                                  \
    "Fails if the remaining voters would have no reachable quorum. A leader transfers\n"    \
    "leadership first, so no request fails. The removed server exits as soon as the\n"      \
    "cluster no longer needs it. Its data directory cannot be reused: to return, it must\n" \
    "join as a new member."

#define MEMBER_REPLACE_HELP                                                                 \
    "First start the new server with --join. This command waits up to --timeout for the\n"  \
    "new server to become a voter, then removes the old server. NEW can be omitted if\n"    \
    "only one server is joining."

#define CERT_NEW_HELP                                                                       \
    "Creates a certificate authority (CA) and server.pem. Copy server.pem to every server\n" \
    "and set `tls` to its path. Keep it secret: anyone who has it can act as a server of\n" \
    "the cluster. Clients use ca.pem. Existing files are never overwritten, and the\n"      \
    "certificates do not expire."

#define USER_ADD_HELP                                                                       \
    "Writes NAME.access, which contains the server addresses, the CA certificate and the\n" \
    "only copy of the user's key. Applications load the file through TIDELOCK_ACCESS,\n"    \
    "tl_options.access or connect { access = ... }. If the user already exists, an\n"       \
    "additional key is created. On a server's machine, root can always run this command."

#define RULE_HELP                                                                           \
    "RIGHTS is a comma-separated list of permissions (read, create, write, delete, admin)\n" \
    "or of recipe names, such as lock. A recipe name stands for permission to call that\n"  \
    "recipe on PATH. In PATH, * matches any one path component. An operation is allowed\n"  \
    "if at least one rule allows it and no rule denies it."

#define BACKUP_SAVE_HELP                                                                    \
    "Saves a consistent snapshot of the whole state while the cluster keeps running. The\n" \
    "backup contains every write that was acknowledged before it started, and is read\n"    \
    "from a follower. FILE appears only when it is complete; pass - to write to standard\n" \
    "output. Without a quorum, only --any works: it saves the connected server's state,\n"  \
    "which may be stale. To restore a backup, use `tidelockd restore`.\n"                   \
    "\n"                                                                                    \
    "With --dir, you can schedule this command on all machines at the same time; only one\n" \
    "of them saves the backup."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads the whole backup and checks its recorded node, byte and quota counts against\n"  \
    "its contents. If the backup is truncated or corrupt, prints the position of the\n"     \
    "damage and exits with status 1."

#define BACKUP_DIFF_HELP                                                                    \
    "Prints \"- PATH\" for nodes that are only in A, \"+ PATH\" for nodes that are only\n"  \
    "in B, and \"~ PATH\" for nodes that have different data or were recreated. The\n"      \
    "exit status is 0 whether or not the backups differ. With PATH, compares only that\n"   \
    "subtree."

#define DEV_ADD_HELP                                                                        \
    "Starts an additional server, which joins the cluster. With --node N, rejoins the\n"    \
    "stopped server N as a new member and moves its old data aside."

#define DEV_START_HELP                                                                      \
    "Starts servers on free ports of 127.0.0.1, with their data and logs in --dir. Waits\n" \
    "for a leader, then prints the server list for --servers or $TIDELOCK_SERVERS. A\n"     \
    "stopped cluster restarts with its existing data. If the cluster is already running,\n" \
    "prints the list and exits with status 5. Flags after -- are passed to every\n"         \
    "tidelockd."

#define BENCH_HELP                                                                          \
    "Each client is one connection with a session. Clients connect to the leader unless\n"  \
    "you pass --spread. Values of --op:\n"                                                  \
    "  set, get   write or read the nodes /bench/k-<i>\n"                                   \
    "  mix        --read-share percent gets, the rest sets\n"                               \
    "  multi      --batch sets in one transaction\n"                                        \
    "  create     create nodes under /bench/<random>\n"                                     \
    "  delete     create --keys nodes, then measure deleting them all; no warm-up\n"        \
    "  watch      change a node and wait until all --clients watchers are notified\n"       \
    "  session    open and close a session\n"                                               \
    "  call       call an empty function of a temporary recipe\n"                           \
    "  counter    counter.add on one counter\n"                                             \
    "  lock       lock.acquire and lock.release on one of --locks; checks the tokens\n"     \
    "  queue      queue.add and queue.take\n"                                               \
    "  barrier    barrier.enter and barrier.leave by all clients\n"                         \
    "\n"                                                                                    \
    "The benchmark does not clean up its nodes. By default the load is a closed loop:\n"    \
    "each client keeps --depth operations in flight, in session order. With --rate R, R\n"  \
    "operations start per second on any free client. If no client is free, the operation\n" \
    "waits, and its latency is measured from its scheduled start.\n"                        \
    "\n"                                                                                    \
    "Prints latencies (p50 to p99.9, accurate to 1.6%) and failures by error name. For\n"   \
    "local servers, also prints CPU time per 1,000 operations and resident memory. These\n" \
    "figures are unknown (null in JSON) for servers of other machines or users. The exit\n" \
    "status is 1 if any operation failed."

#define HOLD_FLAGS (FLAG_BIT(STOP_TIMEOUT) | FLAG_BIT(CONFLICT_STATUS) | FLAG_BIT(QUIET))
#define DIR_AND_NODE (FLAG_BIT(DIR) | FLAG_BIT(NODE))

static const struct command commands[] = {
    { TOPIC_NODES, "create", "PATH [DATA|-]", "create a node and print its path", DATA_HELP
      "Without DATA, the node's data is null, which differs from an empty string.\n"
      WRITE_HELP, FLAG_BIT(EPHEMERAL) | FLAG_BIT(SEQUENTIAL) | FLAG_BIT(PARENTS) |
      FLAG_BIT(CONTAINER) | FLAG_BIT(TTL) | FLAG_BIT(GUARD) | FLAG_BIT(FILE),
      1, 2, false, command_create },
    { TOPIC_NODES, "get", "PATH", "print a node's data", GET_HELP, FLAG_BIT(ANY),
      1, 1, false, command_get },
    { TOPIC_NODES, "set", "PATH DATA|-", "replace a node's data", DATA_HELP WRITE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(FILE), 1, 2, false, command_set },
    { TOPIC_NODES, "delete", "PATH", "delete a node or a subtree", DELETE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(SUBTREE),
      1, 1, false, command_delete },
    { TOPIC_NODES, "touch", "PATH", "restart a node's TTL", WRITE_HELP, FLAG_BIT(GUARD),
      1, 1, false, command_touch },
    { TOPIC_NODES, "copy", "FROM TO", "copy a subtree", COPY_HELP, FLAG_BIT(GUARD),
      2, 2, false, command_copy },
    { TOPIC_NODES, "quota", "[PATH]", "set a quota on a subtree, or list quotas",
      QUOTA_HELP, FLAG_BIT(QUOTA_NODES) | FLAG_BIT(QUOTA_BYTES),
      0, 1, false, command_quota },
    { TOPIC_NODES, "ls", "PATH", "list the names of a node's children", "",
      FLAG_BIT(AFTER) | FLAG_BIT(LIMIT) | FLAG_BIT(ANY), 1, 1, false, command_ls },
    { TOPIC_NODES, "stat", "PATH", "print a node's metadata", "", FLAG_BIT(ANY),
      1, 1, false, command_stat },
    { TOPIC_NODES, "watch", "PATH", "print changes of a node as they happen", WATCH_HELP,
      FLAG_BIT(CHILDREN) | FLAG_BIT(RECURSIVE) | FLAG_BIT(SNAPSHOT) | FLAG_BIT(SINCE) |
      FLAG_BIT(ONCE) | FLAG_BIT(VALUE) | FLAG_BIT(EXEC), 1, 1, false, command_watch },
    { TOPIC_RECIPES, "call", "RECIPE.FUNCTION [ARGS]", "call a recipe function", CALL_HELP,
      FLAG_BIT(WAIT) | FLAG_BIT(GUARD) | FLAG_BIT(READ) | FLAG_BIT(ANY) |
      FLAG_BIT(EXPLAIN) | FLAG_BIT(LOG) | FLAG_BIT(FILE), 1, 2, false, command_call },
    { TOPIC_COORDINATION, "lock", "PATH -- COMMAND ...",
      "run a command while holding a lock", LOCK_HELP, FLAG_BIT(WAIT) |
      FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(HOLDERS) | FLAG_BIT(SHARED) |
      FLAG_BIT(EXCLUSIVE) | FLAG_BIT(DELAY) | HOLD_FLAGS, 1, 1, true, command_lock },
    { TOPIC_COORDINATION, "elect", "PATH -- COMMAND ...",
      "run a command as the leader of an election", ELECT_HELP, FLAG_BIT(WAIT) |
      FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(CANDIDATE) | FLAG_BIT(OBSERVE) | HOLD_FLAGS,
      1, 1, true, command_elect },
    { TOPIC_COORDINATION, "config put", "PATH VALUE|-|@FILE",
      "store a value as a new version", CONFIG_PUT_HELP, FLAG_BIT(NEWEST) | FLAG_BIT(KEEP) |
      FLAG_BIT(FILE), 1, 2, false, command_config_put },
    { TOPIC_COORDINATION, "config get", "PATH",
      "print the newest value, or the value of a given version", CONFIG_GET_HELP,
      FLAG_BIT(KEPT) | FLAG_BIT(ANY), 1, 1, false, command_config_get },
    { TOPIC_COORDINATION, "config versions", "PATH", "list the stored versions", "",
      FLAG_BIT(ANY), 1, 1, false, command_config_versions },
    { TOPIC_COORDINATION, "config rollback", "PATH N",
      "store an old value again as a new version", "Prints the number of the new version.\n"
      WRITE_HELP, 0, 2, 2, false, command_config_rollback },
    { TOPIC_COORDINATION, "config watch", "PATH", "print each version as it is stored",
      CONFIG_WATCH_HELP, FLAG_BIT(KEPT) | FLAG_BIT(EXEC) | FLAG_BIT(MEMBER),
      1, 1, false, command_config_watch },
    { TOPIC_COORDINATION, "config diff", "PATH [FROM [TO]]",
      "print what changed between two versions", CONFIG_DIFF_HELP, FLAG_BIT(CONTEXT) |
      FLAG_BIT(ANY), 1, 3, false, command_config_diff },
    { TOPIC_RECIPES, "recipe new", "NAME",
      "create a recipe (NAME.lua) and its tests (NAME_test.lua)",
      "Existing files are never overwritten.", 0, 1, 1, false, command_recipe_new },
    { TOPIC_RECIPES, "recipe check", "FILE|DIR",
      "check a recipe for errors without running it", RECIPE_CHECK_HELP, 0,
      1, 1, false, command_recipe_check },
    { TOPIC_RECIPES, "recipe put", "FILE|DIR [NAME]", "store a recipe", RECIPE_PUT_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(UNTESTED) | FLAG_BIT(SHIPPED),
      1, 2, false, command_recipe_put },
    { TOPIC_RECIPES, "recipe list", "", "list stored and built-in recipes",
      "Prints \"NAME VERSION\" for a stored recipe and \"NAME shipped\" for a built-in recipe.",
      0, 0, 0, false, command_recipe_list },
    { TOPIC_RECIPES, "recipe show", "NAME [ZXID]", "print the source of a recipe",
      "ZXID selects an older version, as shown by `tidelock recipe history`. For a built-in\n"
      "recipe that is not overridden, prints the source that is compiled into this binary.",
      0, 1, 2, false, command_recipe_show },
    { TOPIC_RECIPES, "recipe test", "FILE|DIR [TESTS]",
      "run a recipe's tests in memory, without a server", RECIPE_TEST_HELP, FLAG_BIT(SEED) |
      FLAG_BIT(ONLY), 1, 2, false, command_recipe_test },
    { TOPIC_RECIPES, "recipe history", "NAME", "list the stored versions",
      RECIPE_HISTORY_HELP, 0, 1, 1, false, command_recipe_history },
    { TOPIC_RECIPES, "recipe rollback", "NAME|DIR [ZXID]",
      "restore an earlier version of a recipe", RECIPE_ROLLBACK_HELP, FLAG_BIT(VERSION),
      1, 2, false, command_recipe_rollback },
    { TOPIC_RECIPES, "recipe profile", "NAME.FUNCTION [ARGS]",
      "print the fuel and time used by each line of a function", RECIPE_PROFILE_HELP,
      FLAG_BIT(FILE), 1, 2, false, command_recipe_profile },
    { TOPIC_RECIPES, "recipe stats", "[NAME]",
      "print call statistics for each function, from all servers", RECIPE_STATS_HELP, 0,
      0, 1, false, command_recipe_stats },
    { TOPIC_RECIPES, "recipe log", "[NAME]",
      "print log lines and errors of recipe functions", RECIPE_LOG_HELP, 0,
      0, 1, false, command_recipe_log },
    { TOPIC_RECIPES, "recipe waiting", "[NAME]", "list blocked recipe calls",
      RECIPE_WAITING_HELP, 0, 0, 1, false, command_recipe_waiting },
    { TOPIC_RECIPES, "recipe rm", "NAME", "delete a recipe from the tree",
      "If a built-in recipe has the same name, it takes effect again.\n" WRITE_HELP,
      FLAG_BIT(VERSION), 1, 1, false, command_recipe_rm },
    { TOPIC_NODES, "tree", "[PATH]", "print a subtree", TREE_HELP, FLAG_BIT(LEVELS) |
      FLAG_BIT(DATA) | FLAG_BIT(ANY), 0, 1, false, command_tree },
    { TOPIC_DIAGNOSTICS, "status", "", "print the servers and their roles",
      "Queries the servers in --servers and all members that they report. The exit status\n"
      "is 7 if the cluster has no leader, which blocks writes and linearizable reads. It is\n"
      "1 for other problems, which are described on standard error.", FLAG_BIT(CHECK),
      0, 0, false, command_status },
    { TOPIC_DIAGNOSTICS, "doctor", "", "check the cluster for problems and suggest fixes",
      "Checks every server's connections, disk, clock and version, and how many failures\n"
      "the cluster can tolerate. The exit status is 0 if the cluster is healthy, 1 for\n"
      "warnings and 2 for critical problems.", 0, 0, 0, false, command_doctor },
    { TOPIC_DIAGNOSTICS, "why", "PATH|slow",
      "show a node's lock holder, waiters and last change, or slow requests",
      "Recognizes the built-in recipes by their nodes. Clients appear as program@host:pid\n"
      "unless they set their own name. `tidelock why slow` lists the slowest requests of\n"
      "the last ten minutes, with likely causes.", 0, 1, 1, false, command_why },
    { TOPIC_DIAGNOSTICS, "top", "", "show the busiest clients, paths and recipes",
      "Shows each client's activity in the last second. The work column is the client's\n"
      "share of server time. Paths are grouped by their first three components. On a\n"
      "terminal, the display refreshes until interrupted.", FLAG_BIT(BY),
      0, 0, false, command_top },
    { TOPIC_DIAGNOSTICS, "session list", "", "list sessions and their clients",
      "Lists only sessions whose client is connected. A session without a client expires\n"
      "after its timeout.", 0, 0, 0, false, command_session_list },
    { TOPIC_DIAGNOSTICS, "session end", "ID",
      "close a session; its locks are released after their lock delay",
      "Use this command when a client hangs while holding a lock. The client is notified\n"
      "that its session has expired.", 0, 1, 1, false, command_session_end },
    { TOPIC_CLUSTER, "transfer", "", "transfer leadership to another server", TRANSFER_HELP,
      FLAG_BIT(NEXT_LEADER), 0, 0, false, command_transfer },
    { TOPIC_CLUSTER, "restart", "[HOST:PORT] [-- COMMAND]",
      "restart this machine's server without losing the quorum", RESTART_HELP, 0,
      0, 1, true, command_restart },
    { TOPIC_CLUSTER, "member list", "", "list the servers that belong to the cluster",
      "A member is a voter, a learner, or joining. A joining member becomes a voter when it\n"
      "has caught up.", 0, 0, 0, false, command_member_list },
    { TOPIC_CLUSTER, "member add", "PEER", "reserve an ID for a server that will join",
      MEMBER_ADD_HELP, FLAG_BIT(CLIENT) | FLAG_BIT(ID) | FLAG_BIT(LEARNER),
      1, 1, false, command_member_add },
    { TOPIC_CLUSTER, "member promote", "ID", "make a learner a voter", MEMBER_PROMOTE_HELP,
      0, 1, 1, false, command_member_promote },
    { TOPIC_CLUSTER, "member demote", "ID", "make a voter a learner", "", 0,
      1, 1, false, command_member_demote },
    { TOPIC_CLUSTER, "member remove", "ID", "remove a server from the cluster",
      MEMBER_REMOVE_HELP, 0, 1, 1, false, command_member_remove },
    { TOPIC_CLUSTER, "member replace", "OLD [NEW]",
      "remove a server as soon as its replacement is a voter", MEMBER_REPLACE_HELP, 0,
      1, 2, false, command_member_replace },
    { TOPIC_CLUSTER, "upgrade status", "",
      "print the format level of the cluster and of each server", UPGRADE_STATUS_HELP, 0,
      0, 0, false, command_upgrade_status },
    { TOPIC_CLUSTER, "upgrade finish", "",
      "raise the format level after all servers are upgraded", UPGRADE_FINISH_HELP, 0,
      0, 0, false, command_upgrade_finish },
    { TOPIC_CLUSTER, "upgrade rollback", "", "lower the format level from 2 to 1",
      UPGRADE_ROLLBACK_HELP, 0, 0, 0, false, command_upgrade_rollback },
    { TOPIC_CLUSTER, "upgrade back", "", "an alias of `upgrade rollback`",
      UPGRADE_ROLLBACK_HELP, 0, 0, 0, false, command_upgrade_rollback },
    { TOPIC_SECURITY, "cert new", "CLUSTER",
      "create a CA and a TLS certificate for the servers", CERT_NEW_HELP, 0,
      1, 1, false, command_cert_new },
    { TOPIC_SECURITY, "user add", "NAME",
      "create a user or an additional key, and write NAME.access", USER_ADD_HELP,
      FLAG_BIT(ADMIN) | FLAG_BIT(NOTE) | FLAG_BIT(CERT) | FLAG_BIT(KEY_TTL) |
      FLAG_BIT(ACCESS_TO), 1, 1, false, command_user_add },
    { TOPIC_SECURITY, "user remove", "NAME", "remove a user or one of the user's keys",
      "The affected connections are closed immediately.", FLAG_BIT(KEY),
      1, 1, false, command_user_remove },
    { TOPIC_SECURITY, "user allow", "NAME RIGHTS PATH",
      "grant a user permissions on a subtree", RULE_HELP, FLAG_BIT(NODE_ONLY) |
      FLAG_BIT(REMOVE), 3, 3, false, command_user_allow },
    { TOPIC_SECURITY, "user deny", "NAME RIGHTS PATH",
      "deny a user permissions that other rules grant", RULE_HELP, FLAG_BIT(NODE_ONLY) |
      FLAG_BIT(REMOVE), 3, 3, false, command_user_deny },
    { TOPIC_SECURITY, "user can", "NAME RIGHT PATH",
      "check a user's permission and print the rule that applies",
      "The exit status is 6 if the permission is denied.", 0,
      3, 3, false, command_user_can },
    { TOPIC_SECURITY, "user refused", "[NAME]",
      "list denied requests and the rules that would allow them",
      "With `access = permissive`, lists the requests that `access = closed` would deny.",
      0, 0, 1, false, command_user_refused },
    { TOPIC_SECURITY, "user list", "[NAME]", "print the users, their rules and their keys",
      "The secret part of a key is never printed: only its owner has it.", 0,
      0, 1, false, command_user_list },
    SHELL_COMMANDS
    { TOPIC_BACKUP, "import zookeeper", "HOST:PORT,... [PATH]",
      "copy a subtree from a ZooKeeper ensemble", MOVE_HELP, FLAG_BIT(MIRROR) |
      FLAG_BIT(PROGRESS), 1, 2, false, command_import_zookeeper },
    { TOPIC_BACKUP, "export zookeeper", "HOST:PORT,... [PATH]",
      "copy a subtree to a ZooKeeper ensemble", MOVE_HELP, FLAG_BIT(MIRROR) |
      FLAG_BIT(PROGRESS), 1, 2, false, command_export_zookeeper },
    { TOPIC_BACKUP, "backup save", "[FILE|-]", "save a backup of a running cluster",
      BACKUP_SAVE_HELP, FLAG_BIT(ANY) | FLAG_BIT(BACKUP_DIR) | FLAG_BIT(BACKUP_KEEP) |
      FLAG_BIT(BACKUP_ARCHIVE), 0, 1, false, command_backup_save },
    { TOPIC_BACKUP, "backup verify", "FILE|-", "check that a backup is complete and intact",
      BACKUP_VERIFY_HELP, 0, 1, 1, false, command_backup_verify },
    { TOPIC_BACKUP, "backup show", "FILE|-", "print a backup's metadata",
      "Reads only the header of the backup.", 0, 1, 1, false, command_backup_show },
    { TOPIC_BACKUP, "backup diff", "A B [PATH]",
      "print which nodes differ between two backups", BACKUP_DIFF_HELP, 0,
      2, 3, false, command_backup_diff },
    { TOPIC_BACKUP, "backup get", "FILE PATH", "print a node's data from a backup",
      "The output format is the same as for `tidelock get`.", 0,
      2, 2, false, command_backup_get },
    { TOPIC_DIAGNOSTICS, "bench", "", "measure a cluster's throughput and latency",
      BENCH_HELP, FLAG_BIT(OP) | FLAG_BIT(CLIENTS) | FLAG_BIT(DEPTH) | FLAG_BIT(SIZE) |
      FLAG_BIT(SECONDS) | FLAG_BIT(WARMUP) | FLAG_BIT(KEYS) | FLAG_BIT(SPREAD) |
      FLAG_BIT(LOCKS) | FLAG_BIT(BATCH) | FLAG_BIT(READ_SHARE) | FLAG_BIT(RATE) |
      FLAG_BIT(PROGRESS) | FLAG_BIT(PREPARED), 0, 0, false, command_bench },
    { TOPIC_DEV, "dev start", "[-- FLAGS]", "start a cluster on this machine",
      DEV_START_HELP, FLAG_BIT(NODES) | FLAG_BIT(DIR) | FLAG_BIT(SECURE),
      0, 0, true, command_dev_start },
    { TOPIC_DEV, "dev add", "", "add a server to the local cluster", DEV_ADD_HELP,
      DIR_AND_NODE | FLAG_BIT(LEARNER), 0, 0, false, command_dev_add },
    { TOPIC_DEV, "dev stop", "", "stop the local cluster and keep its data", "",
      FLAG_BIT(DIR), 0, 0, false, command_dev_stop },
    { TOPIC_DEV, "dev status", "",
      "print the local cluster's servers, roles and process IDs", "", FLAG_BIT(DIR),
      0, 0, false, command_dev_status },
    { TOPIC_DEV, "dev kill", "", "kill one server (SIGKILL)", "", DIR_AND_NODE,
      0, 0, false, command_dev_kill },
    { TOPIC_DEV, "dev restart", "", "restart one server",
      "If the server is running, it is stopped first.", DIR_AND_NODE,
      0, 0, false, command_dev_restart },
    { TOPIC_DEV, "dev pause", "", "pause one server (SIGSTOP)", "", DIR_AND_NODE,
      0, 0, false, command_dev_pause },
    { TOPIC_DEV, "dev resume", "", "resume a paused server (SIGCONT)", "", DIR_AND_NODE,
      0, 0, false, command_dev_resume },
};
/* clang-format on */

int main(int argc, char **argv)
{
    const struct command_table table = { commands, sizeof commands / sizeof commands[0] };
    const struct command *command = NULL;
    struct options options;
    int status;

    std_fds_open();
    if (argc == 0) return CLI_USAGE;
    signal(SIGPIPE, SIG_IGN); /* a reader that went away is an error of write() */
    argv = proctitle_take(argv);
    status = options_parse(&table, argv, &options, &command);
    if (status < 0) {
        credentials_take(&options);
        status = command->run(&options);
    }
    if (interrupt_came() != 0) interrupt_end();
    return status;
}
