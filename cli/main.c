/* main.c -- `tidelock`: the table of commands. Flags stand in options.h. */
#include <signal.h>

#include "cli/access.h"
#include "cli/commands.h"
#include "cli/interrupt.h"
#include "cli/report.h"
#include "cli/shell_commands.h"
#include "cli/standard.h"
#include "cli/title.h"

/* clang-format off */
#define WRITE_HELP                                                                          \
    "The write is done once, whatever fails on the way. When it was sent and is not\n"      \
    "answered within --timeout, its outcome is unknown: that is said, and the exit status\n" \
    "is 3."

#define DELETE_HELP                                                                         \
    "With --recursive up to 10,000 nodes go in one transaction, more in steps, leaves\n"     \
    "first: when it is stopped in between, run it again.\n" WRITE_HELP

#define COPY_HELP                                                                           \
    "Up to 10,000 nodes, all or none; ephemeral ones are left out. No node may be at TO, but\n" \
    "its parent must be.\n" WRITE_HELP

#define QUOTA_HELP                                                                          \
    "Bounds the number of nodes at and below PATH, and the bytes of their data. With 0 for\n" \
    "what was bounded, or for both, the bound goes. Without PATH lists all quotas and what is\n" \
    "used of them."

#define DATA_HELP                                                                           \
    "DATA - reads standard input, --file F a file. Data that starts with - goes behind --.\n"

#define GET_HELP                                                                            \
    "Plain output is the data as it is, with a newline behind it on a terminal. -o json\n"  \
    "prints {\"path\", \"data\" (or \"data_base64\" when it is not UTF-8), \"stat\", \"zxid\"}."

#define LOCK_HELP                                                                           \
    "Waits for the lock, runs the command, passes INT, TERM and HUP on to it, and releases the\n" \
    "lock when it has ended, with everything that it started in the background or as a daemon.\n" \
    "The exit status is the command's, 128 + the signal's number if a signal ended it. What still\n" \
    "runs --stop-timeout after INT or TERM is killed. The command finds in its environment:\n" \
    "  TIDELOCK_LOCK_PATH, TIDELOCK_LOCK_TOKEN  for --guard \"$PATH:$TOKEN\", and for other\n" \
    "                                           services that check tokens\n"               \
    "  TIDELOCK_SERVERS                         the servers\n"                              \
    "If the session cannot be renewed, or this program is stopped or killed, all of the command\n" \
    "is stopped (TERM, then KILL) before anybody else can get the lock; the exit status is then 1.\n" \
    "Processes of another user (sudo) cannot be killed: that is said, and the lock stays taken\n" \
    "while they run and the servers can be reached.\n"                                      \
    "--wait MS gives up after so long, --wait 0 at once: exit status 5 (or --conflict-status)\n" \
    "when another one still holds the lock; with --quiet nothing is printed then.\n"        \
    "With --limit N so many commands run at a time; with --shared, all but those that say\n" \
    "--exclusive. A PATH is locked in one of these ways: the others are refused there."

#define MOVE_HELP                                                                           \
    "Both may be in use meanwhile: run this again for what has changed since. Ephemeral nodes\n" \
    "are left out. Access lists are copied, for which $TIDELOCK_ZOOKEEPER_AUTH can hold\n" \
    "NAME:PASSWORD, best of ZooKeeper's super user. docs/clients/zookeeper.md has more."

#define UPGRADE_STATUS_HELP                                                                 \
    "Until `tidelock upgrade finish`, upgraded servers write only formats that the previous\n" \
    "version can read, so you can reinstall that version. -o json prints\n"                  \
    "{\"level\", \"next\" (null: finished), \"ready\", \"open_ms\", \"servers\"}.\n"

#define UPGRADE_FINISH_HELP                                                                 \
    "Raises the format level to the newest level that all members support. Exits with 5 if a\n" \
    "member is unreachable or runs an older version, and with 0 if there is nothing to do.\n" \
    "Level 3 cannot be rolled back: older versions no longer start on this data. Save a\n"   \
    "backup first.\n"

#define UPGRADE_ROLLBACK_HELP                                                               \
    "Lowers the format level from 2 to 1, which version 0.1.0 can read. Level 1 has no users.\n" \
    "Wait until `tidelock upgrade status` shows that every server stores level 1. Fails at\n" \
    "level 3. To undo an upgrade that is not finished, do not run this command: reinstall the\n" \
    "previous version, one server at a time.\n"

#define WATCH_HELP                                                                          \
    "Prints one line per event, \"ZXID KIND PATH\", until it is interrupted; KIND is created,\n" \
    "changed, deleted or children. The node need not be there. Events are neither lost nor\n" \
    "doubled when servers fail. Two more kinds: armed, the first line: changes after that\n" \
    "zxid will be told; lagged: changes up to that zxid may be missing, read again.\n"        \
    "--recursive watches all below PATH too. --snapshot tells what stands there first: one\n" \
    "line of kind node each, with the zxid that changed it last, then a line of kind ready:\n" \
    "what was printed so far adds up to the tree at that zxid, and every change follows. With\n" \
    "it, lagged means that all is told again from the start. --since ZXID goes on from an\n"  \
    "earlier run that had printed everything up to that zxid.\n"                              \
    "--value appends the data as JSON. -o json prints one object per line: {\"zxid\", \"kind\",\n" \
    "\"path\"} and with --value \"data\" (or \"data_base64\"). --exec runs a command for every\n" \
    "event (not for armed), with TIDELOCK_EVENT_ZXID, _KIND and _PATH in its environment: one at\n" \
    "a time, so the next event waits for what the last one left in the background. What still\n" \
    "runs when the watch ends is stopped."

#define ELECT_HELP                                                                          \
    "Stands for election, waits, runs the command while leading, and resigns when it has\n" \
    "ended. PATH is the election's directory. The command is guarded, gets signals and ends\n" \
    "as under `tidelock lock`. It finds TIDELOCK_ELECTION_PATH, TIDELOCK_ELECTION_TOKEN (for\n" \
    "--guard \"$PATH:$TOKEN\") and TIDELOCK_SERVERS in its environment. --wait MS\n"    \
    "gives up after so long, --wait 0 at once: exit status 5 (or --conflict-status) when\n" \
    "another one still leads.\n" \
    "--observe runs no command: it prints a line \"TOKEN SESSION VALUE\" (VALUE as JSON) for\n" \
    "each leader or value, and \"none\" when nobody leads, until it is interrupted. -o json\n" \
    "prints {\"token\", \"session\", \"value\", \"since\"} a line."

#define CONFIG_PUT_HELP                                                                     \
    "VALUE - reads standard input, --file F or @F a file. Prints the new version's number.\n" \
    WRITE_HELP

#define CONFIG_GET_HELP                                                                     \
    "Plain output is the data as it is, with a newline behind it on a terminal. -o json\n"  \
    "prints {\"path\", \"version\", \"data\" (or \"data_base64\"), \"zxid\", \"time\", \"size\",\n" \
    "\"session\"}."

#define CONFIG_WATCH_HELP                                                                   \
    "Prints the newest version, then each one that follows, as \"VERSION VALUE\" with VALUE as\n" \
    "JSON, until it is interrupted; --version N begins after that version. No version is\n" \
    "left out while it is kept; those that were not are told on standard error. -o json\n"  \
    "prints one object per line, as get. --exec runs a command for every version, with the\n" \
    "value on its standard input and TIDELOCK_CONFIG_PATH and _VERSION in its environment:\n" \
    "one at a time, with all that it started. What still runs when the watch ends is stopped.\n" \
    "--member NAME prints the value that this member is to use, and again whenever that is\n" \
    "another one: the new value when a rollout (recipe rollout) reaches it, with VERSION\n" \
    "\"new\", and the old one when that is stopped."

#define CONFIG_DIFF_HELP                                                                    \
    "FROM and TO are numbers of versions: the one before TO and the newest, if left out.\n"  \
    "Prints \"- LINE\" for what is gone, \"+ LINE\" for what is new, and \"  LINE\" for common\n" \
    "lines around them; nothing when they are the same. The exit status is 0 either way.\n"  \
    "Refused when more than 150 lines differ (a changed one counts twice), or one has more\n" \
    "than 6000."

#define RECIPE_PUT_HELP                                                                     \
    "NAME is the file's name without .lua if it is left out; FILE - reads standard input.\n" \
    "The servers refuse a source that does not load, and this command one whose own tests\n" \
    "(NAME_test.lua beside NAME.lua) fail. It counts from the next call on. A first one in the\n" \
    "place of a shipped recipe, which others may rely on, is put only with --shipped.\n"     \
    "Prints the name and the node's version.\n"                                             \
    "DIR: all recipes in that folder, in one transaction, or none when a test fails.\n"     \
    WRITE_HELP

#define RECIPE_CHECK_HELP                                                                   \
    "That it loads, as the servers demand; and each name that means nothing in the sandbox,\n" \
    "each function that tx or a library does not have, each global that is assigned."

#define RECIPE_HISTORY_HELP                                                                 \
    "A version is named by the zxid of the transaction that put it. The servers keep the 20\n" \
    "newest that were replaced or removed."

#define RECIPE_ROLLBACK_HELP                                                                \
    "ZXID as in history; the newest version that is kept, if it is left out. What it\n"     \
    "replaces is kept in its turn. DIR, such as ./recipes: what stood there before the\n"   \
    "recipes of that folder were put together, in one transaction.\n" WRITE_HELP

#define RECIPE_STATS_HELP                                                                   \
    "Since each server started. A call that waits runs more than once; fuel is what a run\n" \
    "spends, near 10 ms for 1000000. A function that went over its budget again and again\n" \
    "rests: its calls are refused until the time that is shown. The last error is shown of\n" \
    "functions that are bound to paths. -o json tells all."

#define RECIPE_LOG_HELP                                                                     \
    "Of the newest 256 runs at each server that called tx:log() or failed: the lines, the\n" \
    "error with its stack, the arguments if they are short. NAME is a recipe or a function."

#define RECIPE_WAITING_HELP                                                                 \
    "Each with the time since when this leader has had it wait, the version of the recipe\n" \
    "that it runs (as in history), and the paths that it waits for."

#define RECIPE_TEST_HELP                                                                    \
    "TESTS is FILE with _test.lua for .lua if it is left out. Each test has a cluster of its\n" \
    "own in memory, with sessions, time and changes of leader as the test wants them. Prints\n" \
    "TAP. DIR: all tests in that folder, each with all its recipes."

#define RECIPE_PROFILE_HELP                                                                 \
    "ARGS as in call. Runs it on the tree as it is, and writes nothing: for each line how often\n" \
    "it ran, the fuel and the time that it took, with what it called; the dearest first."

#define TREE_HELP                                                                           \
    "PATH is / if it is left out. 1,000 nodes at a time are read at one moment; what is written\n" \
    "between two such pages may be printed or not. -o json nests: {\"path\" or \"name\", \"data\",\n"     \
    "\"children\": [...]}."

#define CALL_HELP                                                                           \
    "ARGS is one JSON value (default null); - reads it from standard input, --file F from a file.\n" \
    "The value is printed as JSON, a string without\n" \
    "quotes; -o json prints {\"value\", \"zxid\"}. The call runs in a session that ends with\n" \
    "this command, so a lock that it takes is given back at once: see `tidelock lock`.\n"   \
    "--timeout counts only when it is given: a call may wait for as long as it takes.\n"    \
    "--read runs a function that only reads as a query: on the server at hand, as strong\n" \
    "as a get or with --any, without a session; one that writes or waits is refused.\n"     \
    "--explain prints each step with the fuel that was spent until then."

#define TRANSFER_HELP                                                                       \
    "The leader hands over to --node N, or to whichever server has all that was decided;\n"  \
    "requests that come meanwhile wait for the next leader, and none is lost. Prints the\n"  \
    "server that leads then; -o json prints {\"leader\"}. A server that is told to stop (TERM)\n" \
    "hands over by itself."

#define RESTART_HELP                                                                        \
    "For upgrades: say it on all machines, and one server after the other is restarted, each\n"  \
    "when the one before it is back. It is refused if no majority would be left. COMMAND is\n" \
    "`systemctl restart tidelockd` unless given. HOST:PORT names the server where several run."

#define MEMBER_ADD_HELP                                                                     \
    "Keeps a place, and its id, for a server that will be started with --join and --peer\n"  \
    "PEER. A server that joins without one gets the lowest free id."

#define MEMBER_PROMOTE_HELP                                                                 \
    "It votes as soon as it has caught up. Servers that joined without --learner are\n"     \
    "promoted by themselves."

#define MEMBER_REMOVE_HELP                                                                  \
    "It is refused when the voters that are left could not decide anything at present. A\n"  \
    "leader hands over first; no request fails. The removed server ends by itself once the\n" \
    "others can go on without it. Its directory is of no more use then: to come back it joins\n" \
    "anew."

#define MEMBER_REPLACE_HELP                                                                 \
    "Start the new server with --join; this waits until it votes, for --timeout at most, and\n" \
    "then removes the old one. NEW may be left out while one server only is joining."

#define CERT_NEW_HELP                                                                       \
    "Makes a CA of its own, and with it the one file that all servers of the cluster get,\n" \
    "server.pem: what `tls` names in their configuration. Whoever has it is a server of the\n" \
    "cluster. ca.pem is for clients. No file is written over, and nothing here ever ends."

#define USER_ADD_HELP                                                                       \
    "Writes NAME.access: the servers' addresses, their CA, and a key that stands nowhere else.\n" \
    "Programs take it as TIDELOCK_ACCESS, tl_options.access or connect { access = ... }. A user\n" \
    "who is there gets a further key. On a server's machine root may always do this."

#define RULE_HELP                                                                           \
    "RIGHTS are read, create, write, delete and admin, with commas between them, or names of\n" \
    "recipes, such as lock: those may be called there. * in a PATH is any one part of it.\n"   \
    "What any rule allows is allowed, unless one denies it."

#define BACKUP_SAVE_HELP                                                                    \
    "Saves the whole state as it stands at one moment, while the cluster serves: everything\n" \
    "that was acknowledged before is in it. It comes from a server that does not lead. FILE\n" \
    "takes its name once it is whole; - writes to standard output. Without a majority only\n"  \
    "--any saves something: what the server at hand knows.\n"                                \
    "tidelockd restore makes a cluster of it.\n"                                              \
    "With --dir, on a schedule, it may be run on all machines at once: one of them does it."

#define BACKUP_VERIFY_HELP                                                                  \
    "Reads all of it, and compares the counts of nodes, bytes and quotas with what is there.\n" \
    "What was cut or altered is refused with the place, and the exit status is 1."

#define BACKUP_DIFF_HELP                                                                    \
    "Prints \"- PATH\" for nodes that are in A only, \"+ PATH\" for those in B only, and\n"      \
    "\"~ PATH\" where the data differ or another node has taken the place. The exit status is\n" \
    "0 either way. With PATH only that node and those below it."

#define DEV_ADD_HELP                                                                        \
    "Starts one more server, which joins the cluster. With --node N it is server N, which\n" \
    "does not run: what its directory holds is set aside, and it joins anew."

#define DEV_START_HELP                                                                      \
    "Starts servers on free ports of 127.0.0.1 with their data and logs in --dir, waits\n"  \
    "until one leads, and prints the list for --servers or $TIDELOCK_SERVERS. A cluster\n"  \
    "that was stopped is started again as it was; of one that runs the list is printed, too,\n" \
    "and the exit status is 5. What stands behind -- goes to every tidelockd."

#define BENCH_HELP                                                                          \
    "Each client is a connection with a session, on the leader unless --spread. --op:\n"    \
    "  set, get   on nodes /bench/k-<i>\n"                                                  \
    "  mix        --read-share percent gets, the rest sets\n"                               \
    "  multi      --batch sets in one transaction\n"                                        \
    "  create     fresh nodes under /bench/<random>\n"                                      \
    "  delete     --keys such nodes, made before; no warm-up, ends when none is left\n"      \
    "  watch      a node is changed under --clients watchers, until the last has heard\n"   \
    "  session    open and close\n"                                                         \
    "  call       a recipe's function that does nothing; the recipe is put, and removed\n"  \
    "  counter    counter.add on one counter\n"                                             \
    "  lock       lock.acquire and lock.release of one of --locks; tokens are checked\n"    \
    "  queue      queue.add and queue.take\n"                                               \
    "  barrier    barrier.enter and barrier.leave by all clients\n"                         \
    "Nodes that were made stay. Closed loop: each client keeps --depth operations under\n"  \
    "way, each in the order of its session. With --rate R operations begin at R a second\n" \
    "on whichever clients are free, and one that finds none free waits: its latency counts\n" \
    "from when it should have begun.\n"                                                     \
    "Printed are latencies (p50 to p99.9, wrong by 1.6 % at most), failures by name, and, of\n" \
    "servers that run here, CPU time per 1,000 operations and resident memory; unknown (in\n" \
    "JSON null) are those of other machines and users. The exit status is 1 when operations\n" \
    "failed."

#define HOLD_FLAGS (FLAG_BIT(STOP_TIMEOUT) | FLAG_BIT(CONFLICT_STATUS) | FLAG_BIT(QUIET))
#define DIR_AND_NODE (FLAG_BIT(DIR) | FLAG_BIT(NODE))

static const struct command commands[] = {
    { "create", "PATH [DATA|-]", "create a node and print its path",
      DATA_HELP "Without DATA it is null, which is not empty.\n" WRITE_HELP,
      FLAG_BIT(EPHEMERAL) | FLAG_BIT(SEQUENTIAL) | FLAG_BIT(PARENTS) | FLAG_BIT(CONTAINER) |
          FLAG_BIT(TTL) | FLAG_BIT(GUARD) | FLAG_BIT(FILE),
      1, 2, false, command_create },
    { "get", "PATH", "print a node's data",
      GET_HELP,
      FLAG_BIT(ANY), 1, 1, false, command_get },
    { "set", "PATH DATA|-", "replace a node's data",
      DATA_HELP WRITE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(FILE), 1, 2, false, command_set },
    { "delete", "PATH", "delete a node, or with all below it", DELETE_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(GUARD) | FLAG_BIT(SUBTREE), 1, 1, false,
      command_delete },
    { "touch", "PATH", "let a node's TTL begin anew", WRITE_HELP, FLAG_BIT(GUARD), 1, 1,
      false, command_touch },
    { "copy", "FROM TO", "copy a node and all below it", COPY_HELP, FLAG_BIT(GUARD), 2, 2,
      false, command_copy },
    { "quota", "[PATH]", "bound a subtree, or list what is bounded", QUOTA_HELP,
      FLAG_BIT(QUOTA_NODES) | FLAG_BIT(QUOTA_BYTES), 0, 1, false, command_quota },
    { "ls", "PATH", "list the names of a node's children", "",
      FLAG_BIT(AFTER) | FLAG_BIT(LIMIT) | FLAG_BIT(ANY), 1, 1, false, command_ls },
    { "stat", "PATH", "print a node's stat", "", FLAG_BIT(ANY), 1, 1, false, command_stat },
    { "watch", "PATH", "print changes of a node as they happen", WATCH_HELP,
      FLAG_BIT(CHILDREN) | FLAG_BIT(RECURSIVE) | FLAG_BIT(SNAPSHOT) | FLAG_BIT(SINCE) |
          FLAG_BIT(ONCE) | FLAG_BIT(VALUE) | FLAG_BIT(EXEC),
      1, 1, false, command_watch },
    { "call", "RECIPE.FUNCTION [ARGS]", "run a recipe's function", CALL_HELP,
      FLAG_BIT(WAIT) | FLAG_BIT(GUARD) | FLAG_BIT(READ) | FLAG_BIT(ANY) | FLAG_BIT(EXPLAIN) |
          FLAG_BIT(LOG) | FLAG_BIT(FILE),
      1, 2, false, command_call },
    { "lock", "PATH -- COMMAND ...", "run a command while holding a lock", LOCK_HELP,
      FLAG_BIT(WAIT) | FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(HOLDERS) | FLAG_BIT(SHARED) |
          FLAG_BIT(EXCLUSIVE) | FLAG_BIT(DELAY) | HOLD_FLAGS,
      1, 1, true, command_lock },
    { "elect", "PATH -- COMMAND ...", "run a command while leading an election", ELECT_HELP,
      FLAG_BIT(WAIT) | FLAG_BIT(SESSION_TIMEOUT) | FLAG_BIT(CANDIDATE) | FLAG_BIT(OBSERVE) |
          HOLD_FLAGS,
      1, 1, true, command_elect },
    { "config put", "PATH VALUE|-|@FILE", "store a value as a new version", CONFIG_PUT_HELP,
      FLAG_BIT(NEWEST) | FLAG_BIT(KEEP) | FLAG_BIT(FILE), 1, 2, false, command_config_put },
    { "config get", "PATH", "print a version's value, the newest one's", CONFIG_GET_HELP,
      FLAG_BIT(KEPT) | FLAG_BIT(ANY), 1, 1, false, command_config_get },
    { "config versions", "PATH", "list the versions that are kept", "", FLAG_BIT(ANY), 1, 1, false,
      command_config_versions },
    { "config rollback", "PATH N", "store an old version's value once more",
      "Prints the number of the new version.\n" WRITE_HELP, 0, 2, 2, false,
      command_config_rollback },
    { "config watch", "PATH", "print each version as it is stored", CONFIG_WATCH_HELP,
      FLAG_BIT(KEPT) | FLAG_BIT(EXEC) | FLAG_BIT(MEMBER), 1, 1, false, command_config_watch },
    { "config diff", "PATH [FROM [TO]]", "print what changed between two versions",
      CONFIG_DIFF_HELP, FLAG_BIT(CONTEXT) | FLAG_BIT(ANY), 1, 3, false, command_config_diff },
    { "recipe new", "NAME", "begin a recipe: NAME.lua and its tests, NAME_test.lua",
      "Writes over no file.", 0, 1, 1, false, command_recipe_new },
    { "recipe check", "FILE|DIR", "tell what is wrong with a recipe, without running it",
      RECIPE_CHECK_HELP, 0, 1, 1, false, command_recipe_check },
    { "recipe put", "FILE|DIR [NAME]", "store a recipe", RECIPE_PUT_HELP,
      FLAG_BIT(VERSION) | FLAG_BIT(UNTESTED) | FLAG_BIT(SHIPPED), 1, 2, false,
      command_recipe_put },
    { "recipe list", "", "list the recipes in the tree and those that are shipped",
      "Prints \"NAME VERSION\" or \"NAME shipped\".", 0, 0, 0, false, command_recipe_list },
    { "recipe show", "NAME [ZXID]", "print the source of a recipe",
      "ZXID names an older version, as in history. A shipped recipe that is not in the tree is\n"
      "printed as this program has it.", 0, 1, 2, false,
      command_recipe_show },
    { "recipe test", "FILE|DIR [TESTS]", "run a recipe's tests in memory, without a server",
      RECIPE_TEST_HELP, FLAG_BIT(SEED) | FLAG_BIT(ONLY), 1, 2, false, command_recipe_test },
    { "recipe history", "NAME", "list the versions that are kept", RECIPE_HISTORY_HELP, 0, 1, 1,
      false, command_recipe_history },
    { "recipe rollback", "NAME|DIR [ZXID]", "store a version that was replaced once more",
      RECIPE_ROLLBACK_HELP, FLAG_BIT(VERSION), 1, 2, false, command_recipe_rollback },
    { "recipe profile", "NAME.FUNCTION [ARGS]", "tell where fuel and time go, line by line",
      RECIPE_PROFILE_HELP, FLAG_BIT(FILE), 1, 2, false, command_recipe_profile },
    { "recipe stats", "[NAME]", "print what each function did, on all servers",
      RECIPE_STATS_HELP, 0, 0, 1, false, command_recipe_stats },
    { "recipe log", "[NAME]", "print what functions said and how they failed", RECIPE_LOG_HELP,
      0, 0, 1, false, command_recipe_log },
    { "recipe waiting", "[NAME]", "list the calls that wait", RECIPE_WAITING_HELP, 0, 0, 1, false,
      command_recipe_waiting },
    { "recipe rm", "NAME", "delete a recipe from the tree",
      "A shipped recipe of that name counts again.\n" WRITE_HELP, FLAG_BIT(VERSION), 1, 1,
      false, command_recipe_rm },
    { "tree", "[PATH]", "print a node and all below it", TREE_HELP,
      FLAG_BIT(LEVELS) | FLAG_BIT(DATA) | FLAG_BIT(ANY), 0, 1, false, command_tree },
    { "status", "", "print the servers and their roles",
      "Asks all of --servers and all members that these name. The exit status is 7 when no\n"
      "server leads: writes and strong reads wait then, and 1 when something is wrong that\n"
      "standard error tells.", FLAG_BIT(CHECK), 0, 0, false, command_status },
    { "doctor", "", "tell what breaks next, and what to do about it",
      "Looks at every server: connections, disks, clocks, versions, and how many more may\n"
      "fail. The exit status is 0 when all is well, 1 when something should be seen to, 2 when\n"
      "it must be.", 0, 0, 0, false, command_doctor },
    { "why", "PATH|slow", "tell who holds a lock, who waits, who changed a node; or what was slow",
      "Knows the shipped recipes by their nodes. A client's name is program@host:pid, unless it\n"
      "has another one. `why slow` lists what took longest in the last ten minutes, with what went\n"
      "on meanwhile.", 0, 1, 1, false, command_why },
    { "top", "", "show who asks most of the servers, and for what",
      "What each client did in the last second; work: of the server's time. Paths count by their\n"
      "first three names. On a terminal it goes on until it is interrupted.", FLAG_BIT(BY), 0, 0, false, command_top },
    { "session list", "", "list the sessions, and whose they are",
      "Those whose client is connected. One that has lost its client ends by itself.", 0, 0, 0,
      false, command_session_list },
    { "session end", "ID", "end a session: its locks are free after their delay",
      "For one whose program hangs with a lock. That program is told that its session is over.",
      0, 1, 1, false, command_session_end },
    { "transfer", "", "let another server lead", TRANSFER_HELP, FLAG_BIT(NEXT_LEADER), 0, 0, false,
      command_transfer },
    { "restart", "[HOST:PORT] [-- COMMAND]", "restart this machine's server when the others can do without it",
      RESTART_HELP, 0, 0, 1, true, command_restart },
    { "member list", "", "list the servers that belong to the cluster",
      "A member is a voter, joining (it votes once it has caught up), or a learner.", 0, 0, 0,
      false, command_member_list },
    { "member add", "PEER", "keep a place for a server that will join", MEMBER_ADD_HELP,
      FLAG_BIT(CLIENT) | FLAG_BIT(ID) | FLAG_BIT(LEARNER), 1, 1, false, command_member_add },
    { "member promote", "ID", "let a learner vote", MEMBER_PROMOTE_HELP, 0, 1, 1, false,
      command_member_promote },
    { "member demote", "ID", "let a voter learn only", "", 0, 1, 1, false,
      command_member_demote },
    { "member remove", "ID", "take a server out of the cluster", MEMBER_REMOVE_HELP, 0, 1, 1,
      false, command_member_remove },
    { "member replace", "OLD [NEW]", "remove a server once another one votes",
      MEMBER_REPLACE_HELP, 0, 1, 2, false, command_member_replace },
    { "upgrade status", "", "print the format level of the cluster and of each server",
      UPGRADE_STATUS_HELP, 0, 0, 0, false, command_upgrade_status },
    { "upgrade finish", "", "raise the format level after all servers are upgraded",
      UPGRADE_FINISH_HELP, 0, 0, 0, false, command_upgrade_finish },
    { "upgrade rollback", "", "lower the format level from 2 to 1", UPGRADE_ROLLBACK_HELP, 0,
      0, 0, false, command_upgrade_rollback },
    { "upgrade back", "", "an alias of `upgrade rollback`", UPGRADE_ROLLBACK_HELP, 0, 0, 0,
      false, command_upgrade_rollback },
    { "cert new", "CLUSTER", "make the keys with which servers encrypt", CERT_NEW_HELP, 0, 1, 1,
      false, command_cert_new },
    { "user add", "NAME", "let somebody in: writes NAME.access", USER_ADD_HELP,
      FLAG_BIT(ADMIN) | FLAG_BIT(NOTE) | FLAG_BIT(CERT) | FLAG_BIT(KEY_TTL) | FLAG_BIT(ACCESS_TO),
      1, 1, false, command_user_add },
    { "user remove", "NAME", "shut a user out, or one key", "Its connections end at once.",
      FLAG_BIT(KEY), 1, 1, false, command_user_remove },
    { "user allow", "NAME RIGHTS PATH", "let a user do something at a node and below it", RULE_HELP,
      FLAG_BIT(NODE_ONLY) | FLAG_BIT(REMOVE), 3, 3, false, command_user_allow },
    { "user deny", "NAME RIGHTS PATH", "forbid a user something that other rules allow", RULE_HELP,
      FLAG_BIT(NODE_ONLY) | FLAG_BIT(REMOVE), 3, 3, false, command_user_deny },
    { "user can", "NAME RIGHT PATH", "tell whether a user may do something, and by which rule",
      "The exit status is 6 when not.", 0, 3, 3, false, command_user_can },
    { "user refused", "[NAME]", "print who was refused what, and which rule it would take",
      "While servers move to `access = closed`, with watch: what they would have refused.", 0, 0, 1,
      false, command_user_refused },
    { "user list", "[NAME]", "print the users, their rules and their keys",
      "What a key is, nobody but its owner has.", 0, 0, 1, false, command_user_list },
    SHELL_COMMANDS
    { "import zookeeper", "HOST:PORT,... [PATH]", "copy a tree out of a ZooKeeper ensemble", MOVE_HELP,
      FLAG_BIT(MIRROR) | FLAG_BIT(PROGRESS), 1, 2, false, command_import_zookeeper },
    { "export zookeeper", "HOST:PORT,... [PATH]", "copy a tree into a ZooKeeper ensemble", MOVE_HELP,
      FLAG_BIT(MIRROR) | FLAG_BIT(PROGRESS), 1, 2, false, command_export_zookeeper },
    { "backup save", "[FILE|-]", "save the state of the cluster while it serves", BACKUP_SAVE_HELP,
      FLAG_BIT(ANY) | FLAG_BIT(BACKUP_DIR) | FLAG_BIT(BACKUP_KEEP) | FLAG_BIT(BACKUP_ARCHIVE), 0, 1, false,
      command_backup_save },
    { "backup verify", "FILE|-", "tell whether a backup is whole", BACKUP_VERIFY_HELP, 0, 1, 1,
      false, command_backup_verify },
    { "backup show", "FILE|-", "print what a backup is of", "Reads its beginning only.", 0, 1, 1,
      false, command_backup_show },
    { "backup diff", "A B [PATH]", "print which nodes differ between two backups", BACKUP_DIFF_HELP,
      0, 2, 3, false, command_backup_diff },
    { "backup get", "FILE PATH", "print a node's data as it was saved",
      "Prints it as `tidelock get` does.", 0, 2, 2, false, command_backup_get },
    { "bench", "", "measure a cluster", BENCH_HELP,
      FLAG_BIT(OP) | FLAG_BIT(CLIENTS) | FLAG_BIT(DEPTH) | FLAG_BIT(SIZE) | FLAG_BIT(SECONDS) |
          FLAG_BIT(WARMUP) | FLAG_BIT(KEYS) | FLAG_BIT(SPREAD) | FLAG_BIT(LOCKS) |
          FLAG_BIT(BATCH) | FLAG_BIT(READ_SHARE) | FLAG_BIT(RATE) | FLAG_BIT(PROGRESS) |
          FLAG_BIT(PREPARED),
      0, 0, false, command_bench },
    { "dev start", "[-- FLAGS]", "start a cluster on this machine", DEV_START_HELP,
      FLAG_BIT(NODES) | FLAG_BIT(DIR) | FLAG_BIT(SECURE), 0, 0, true, command_dev_start },
    { "dev add", "", "start one more server, which joins", DEV_ADD_HELP,
      DIR_AND_NODE | FLAG_BIT(LEARNER), 0, 0, false, command_dev_add },
    { "dev stop", "", "stop its servers; the data stays", "", FLAG_BIT(DIR), 0, 0, false,
      command_dev_stop },
    { "dev status", "", "print its servers, roles and processes", "", FLAG_BIT(DIR), 0, 0,
      false, command_dev_status },
    { "dev kill", "", "kill one server (SIGKILL)", "", DIR_AND_NODE, 0, 0, false,
      command_dev_kill },
    { "dev restart", "", "start one server again", "One that runs is stopped first.",
      DIR_AND_NODE, 0, 0, false, command_dev_restart },
    { "dev pause", "", "stop one server in its tracks (SIGSTOP)", "", DIR_AND_NODE, 0, 0, false,
      command_dev_pause },
    { "dev resume", "", "let a paused server go on", "", DIR_AND_NODE, 0, 0, false,
      command_dev_resume },
};
/* clang-format on */

int main(int argc, char **argv)
{
    const struct command_table table = { commands, sizeof commands / sizeof commands[0] };
    const struct command *command = NULL;
    struct options options;
    int status;

    standard_open();
    if (argc == 0) return CLI_USAGE;
    signal(SIGPIPE, SIG_IGN); /* a reader that went away is an error of write() */
    argv = title_take(argv);
    status = options_parse(&table, argv, &options, &command);
    if (status < 0) {
        access_take(&options);
        status = command->run(&options);
    }
    if (interrupt_came() != 0) interrupt_end();
    return status;
}
