/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_RECIPE_HELP_H
#define CLI_RECIPE_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define RECIPE_PUT_HELP \
    "Stores the recipe, then prints its name and the version of the node that holds it.\n"  \
    "The next call uses the new recipe. NAME defaults to the file name without .lua.\n"     \
    "Pass - as FILE to read standard input.\n"                                              \
    "\n"                                                                                    \
    "If you pass a directory, all of its recipes are stored in one transaction.\n"          \
    "\n"                                                                                    \
    "Nothing is stored if:\n"                                                               \
    "  - a recipe fails to load\n"                                                          \
    "  - a test fails (the tests are in NAME_test.lua, next to NAME.lua)\n"                 \
    "  - the change would stop another recipe from loading this one with require()\n"       \
    "  - the recipe would override a built-in recipe for the first time, and you did not\n" \
    "    pass --shipped (other clients may rely on the built-in recipe)\n"                  \
    "\n"                                                                                    \
    "The command warns if a change to the recipe's declarations (its `about` table) can\n"  \
    "break existing callers. With --compatible, it instead stores nothing and exits with\n" \
    "status 5.\n"                                                                           \
    "\n"                                                                                    \
    "If the new version of a recipe starts a data migration, the command prints the\n"      \
    "progress and waits until the migration ends.\n"                                        \
    "\n" \
    WRITE_HELP

#define RECIPE_NEW_HELP \
    "Existing recipes and tests are never overwritten. The command also sets up the Lua\n" \
    "language server for your editor. It writes type annotations for the recipe API to\n" \
    ".tidelock/, and creates .luarc.json if that file does not exist."

#define RECIPE_DOC_HELP \
    "Prints the arguments, results and errors that the recipe declares in its `about`\n" \
    "table. Pass -o json to print them as JSON. The argument is one of:\n" \
    "  RECIPE           a deployed or built-in recipe\n" \
    "  RECIPE.FUNCTION  one function of that recipe\n" \
    "  FILE             a local file (its name ends with .lua or contains a slash);\n" \
    "                   no server is contacted"

#define RECIPE_CLIENT_HELP \
    "Prints one source file with a typed method for each function of the recipe. The\n"     \
    "generated code uses the Tidelock client library for the chosen language.\n"            \
    "\n"                                                                                    \
    "Pass the NAME of a deployed or built-in recipe, or a local recipe FILE.\n"             \
    "\n"                                                                                    \
    "In Java, the file name must match the class name. For a recipe named my_mail, save\n"  \
    "the output as MyMailClient.java."

#define RECIPE_CHECK_HELP \
    "Checks that the recipe loads; the servers reject a recipe that fails to load. The\n" \
    "command also reports undefined names, assignments to global variables, and calls to\n" \
    "functions that do not exist in the `tx` object or in a library."

#define RECIPE_HISTORY_HELP \
    "Each version is identified by its zxid: the ID of the transaction that stored it.\n"   \
    "The servers keep the current version and the 20 previous versions."

#define RECIPE_ROLLBACK_HELP \
    "Restores the version with the ZXID that `tidelock recipe history` shows. The\n"        \
    "replaced version is added to the history. Without a ZXID, it proposes the previous\n"  \
    "version, and asks. Without a terminal, it then prints the command to run, and exits\n" \
    "with status 2.\n"                                                                      \
    "\n"                                                                                    \
    "To undo the latest `tidelock recipe put DIR`, pass the same directory, such as\n"      \
    "./recipes. All of its recipes are restored in one transaction, and recipes that were\n" \
    "added later are removed. To restore an earlier deployment, also pass its ZXID.\n"      \
    "\n"                                                                                    \
    "If the latest deployment started a data migration:\n"                                  \
    "  - While the migration runs, this command aborts it and restores the previous code\n" \
    "    and data.\n"                                                                       \
    "  - If the migration failed, the servers have already rolled back, and this command\n" \
    "    changes nothing. To restore an even older version, pass its ZXID.\n"               \
    "\n" \
    WRITE_HELP

#define RECIPE_STATS_HELP \
    "Each server's counters start at zero when that server starts. The output includes:\n"  \
    "  runs       how often the function ran; a waiting call runs each time it is woken\n"  \
    "  fuel       average CPU work per run; 1000000 units take about 10 ms\n"               \
    "  throttled  shown if the function repeatedly exceeded its resource budget: its\n"     \
    "             calls fail with the error `resting` until this time has passed\n"         \
    "\n"                                                                                    \
    "For triggers, the last error is also shown. Pass -o json to print all fields."

#define RECIPE_LOG_HELP \
    "Each server remembers its last 256 function runs that called tx:log() or failed.\n"    \
    "For each run, this command prints:\n"                                                  \
    "  - the log lines\n"                                                                   \
    "  - the error and its stack trace, if the run failed\n"                                \
    "  - the arguments, if they are short\n"                                                \
    "\n"                                                                                    \
    "To show only one recipe or function, pass its NAME."

#define RECIPE_WAITING_HELP \
    "For each blocked call, prints:\n"                                                      \
    "  - the paths that the call waits for\n"                                               \
    "  - when the call started to wait (a leader change resets this time)\n"                \
    "  - the recipe version that the call runs (see `tidelock recipe history`)"

#define RECIPE_TEST_HELP \
    "TESTS is the test file. It defaults to NAME_test.lua, next to NAME.lua. Each test\n" \
    "gets its own in-memory cluster, in which the test controls the sessions, the clock\n" \
    "and leader changes. The output is in TAP format. If you pass a directory, the command\n" \
    "loads all of its recipes and runs all of its tests."

#define RECIPE_EXPLORE_HELP \
    "Runs the recipe on an in-memory cluster, and tries different orders of steps. A step\n" \
    "is a call, a cancellation, a timeout, the end of a session, a leader change or the\n"  \
    "passage of time. The command tries all short sequences, then random longer ones.\n"    \
    "\n"                                                                                    \
    "It detects:\n"                                                                         \
    "  - waiting calls that are never woken\n"                                              \
    "  - script errors and violated invariants\n"                                           \
    "  - a declared grant that has two holders, accepts a stale token or stays blocked\n"   \
    "  - leftover nodes\n"                                                                  \
    "  - work that never ends\n"                                                            \
    "\n"                                                                                    \
    "It prints the shortest failing sequence as a test, followed by the line coverage.\n"   \
    "\n"                                                                                    \
    "The explore() blocks in the test file TESTS define the steps. TESTS defaults to\n"     \
    "NAME_test.lua, next to NAME.lua. The command also generates steps from the recipe's\n" \
    "functions. If you pass a directory, the command loads all of its recipes and explores\n"\
    "each of them.\n"                                                                       \
    "\n"                                                                                    \
    "The exit status is 1 if the command finds a failure, and 2 if an exploration is\n"     \
    "defined incorrectly."

#define RECIPE_PROFILE_HELP \
    "Runs the function on the cluster's current data, without writing anything. ARGS is\n"  \
    "one JSON value, as for `tidelock call`.\n"                                             \
    "\n"                                                                                    \
    "Lists the source lines, most expensive first. For each line, it shows:\n"              \
    "  - how often the line ran\n"                                                          \
    "  - the time that the line took, including the functions that it called\n"             \
    "  - its fuel: the same cost as CPU work, roughly in Lua instructions"

#define CALL_HELP \
    "ARGS is one JSON value (default null). Pass - to read it from standard input, or\n" \
    "--file F to read a file. The result is printed as JSON, except that a string is\n" \
    "printed without quotes. With -o json, the output is an object with the fields \"value\"\n" \
    "and \"zxid\".\n\n" \
    "`tidelock call RECIPE.FUNCTION --help` describes the function and its arguments.\n\n" \
    "This command closes its session when it exits, which releases any lock that the call\n" \
    "acquired. To hold a lock, use `tidelock lock`. Unless you pass --timeout, a call can\n" \
    "wait indefinitely.\n\n" \
    "--read runs a read-only function as a query on the connected server, without a\n" \
    "session. The query is linearizable unless you pass --any. It fails if the function\n" \
    "writes or waits.\n\n" \
    "--explain prints each step of the function, and the fuel used up to that step. Fuel\n" \
    "is a measure of CPU work, roughly in Lua instructions."
/* clang-format on */

#endif
