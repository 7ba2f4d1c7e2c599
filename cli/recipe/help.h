/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_RECIPE_HELP_H
#define CLI_RECIPE_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define RECIPE_PUT_HELP \
    "Stores the recipe, then prints its name and the version of the node that holds it.\n" \
    "The next call uses the new recipe. NAME defaults to the file name without .lua.\n" \
    "Pass - as FILE to read standard input.\n\n" \
    "A recipe is rejected if it fails to load, or if its tests fail. The tests are in\n" \
    "NAME_test.lua, next to NAME.lua. To override a built-in recipe for the first time,\n" \
    "pass --shipped; other clients may rely on the built-in version. If you pass a\n" \
    "directory, all of its recipes are stored in one transaction. If any test fails, none\n" \
    "of them is stored.\n\n" \
    "The command warns if a change to the recipe's declarations (its `about` table) can\n" \
    "break existing callers. Pass --compatible to reject such a change: the command then\n" \
    "stores nothing and exits with status 5.\n\n" \
    "A library is a recipe that other recipes load with require(). A new version of a\n" \
    "library is rejected if it would prevent a stored recipe from loading.\n\n" \
    "If the new version of a recipe starts a data migration, the command prints the\n" \
    "progress and waits until the migration ends.\n\n" \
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
    "Prints one source file with a typed method for each function of the recipe. The\n" \
    "generated code uses the Tidelock client library for the chosen language. NAME is a\n" \
    "deployed or built-in recipe, and FILE is a local recipe file, as for\n" \
    "`tidelock recipe doc`. In Java, the file name must match the class name: for a recipe\n" \
    "named my_mail, save the output as MyMailClient.java."

#define RECIPE_CHECK_HELP \
    "Checks that the recipe loads; the servers reject a recipe that fails to load. The\n" \
    "command also reports undefined names, assignments to global variables, and calls to\n" \
    "functions that do not exist in the `tx` object or in a library."

#define RECIPE_HISTORY_HELP \
    "Each version of a recipe is identified by the zxid (transaction number) of the\n" \
    "transaction that stored it. In addition to the current version, the servers keep the\n" \
    "last 20 versions that were replaced or removed."

#define RECIPE_ROLLBACK_HELP \
    "Restores the previous version of the recipe. To restore another version, pass its\n" \
    "ZXID, as shown by `tidelock recipe history`. The replaced version is added to the\n" \
    "history.\n\n" \
    "With a directory, such as ./recipes, the command undoes the latest\n" \
    "`tidelock recipe put` of that directory in one transaction. To return to an earlier\n" \
    "deployment, also pass its ZXID. Recipes that were added since the restored\n" \
    "deployment are removed.\n\n" \
    "If the latest deployment started a data migration, the result depends on its state:\n" \
    "  running  the command aborts the migration and restores the previous code and data\n" \
    "  failed   the servers have already rolled back, so the command changes nothing;\n" \
    "           pass ZXID to go back further\n\n" \
    WRITE_HELP

#define RECIPE_STATS_HELP \
    "Each server's counters start at zero when that server starts. The output includes:\n" \
    "  runs       how often the function ran; a waiting call runs each time it is woken\n" \
    "  fuel       average CPU work per run; 1000000 units take about 10 ms\n" \
    "  throttled  how much longer calls will fail with the error `resting`, because the\n" \
    "             function repeatedly exceeded its resource budget\n\n" \
    "For triggers, the last error is also shown. Pass -o json to print all fields."

#define RECIPE_LOG_HELP \
    "Each server records the last 256 runs of recipe functions that called tx:log() or\n" \
    "failed. For each run, the command prints the log lines and any error with its stack\n" \
    "trace. It also prints the call's arguments if they are short. To select the runs of\n" \
    "one recipe or function, pass its NAME."

#define RECIPE_WAITING_HELP \
    "For each blocked call, prints the paths that it waits for, when it started to wait,\n" \
    "and the version of the recipe that it runs (see `tidelock recipe history`). A leader\n" \
    "change resets the start time."

#define RECIPE_TEST_HELP \
    "TESTS is the test file. It defaults to NAME_test.lua, next to NAME.lua. Each test\n" \
    "gets its own in-memory cluster, in which the test controls the sessions, the clock\n" \
    "and leader changes. The output is in TAP format. If you pass a directory, the command\n" \
    "loads all of its recipes and runs all of its tests."

#define RECIPE_EXPLORE_HELP \
    "Runs the recipe on an in-memory cluster, and tries different orders of steps. A step\n" \
    "is a call, a cancellation, a timeout, the end of a session, a leader change or the\n" \
    "passage of time. The command tries all short sequences of steps, and then random\n" \
    "longer sequences. It detects waiting calls that are never woken, script errors,\n" \
    "leftover nodes, work that never ends and violated invariants. It prints the shortest\n" \
    "failing sequence as a test, and then prints the line coverage.\n\n" \
    "The explore() blocks in the test file TESTS define the steps. TESTS defaults to\n" \
    "NAME_test.lua, next to NAME.lua. If there is no explore() block, the command\n" \
    "generates steps from the recipe's functions. If you pass a directory, the command\n" \
    "loads all of its recipes and explores each of them.\n\n" \
    "The exit status is 1 if the command finds a failure, and 2 if an exploration is\n" \
    "defined incorrectly."

#define RECIPE_PROFILE_HELP \
    "Runs the function on the cluster's current data, without writing anything. For each\n" \
    "source line, the command prints how often the line ran, its time and its fuel. Fuel\n" \
    "is a measure of CPU work, roughly in Lua instructions. The cost of a line includes\n" \
    "the functions that it calls. The most expensive line comes first. ARGS is one JSON\n" \
    "value, as for `tidelock call`."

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
