/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_RECIPE_HELP_H
#define CLI_RECIPE_HELP_H

#include "cli/common/help.h"

/* clang-format off */
#define RECIPE_PUT_HELP                                                                     \
    "Stores the recipe, then prints its name and the node's version. The recipe takes\n" \
    "effect with the next call. NAME defaults to the file name without .lua. Pass - as\n" \
    "FILE to read standard input.\n\n" \
    "A recipe is rejected if it does not load, or if its tests (NAME_test.lua next to\n" \
    "NAME.lua) fail. Overriding a built-in recipe for the first time requires --shipped,\n" \
    "because other clients may rely on it. With DIR, all recipes in the directory are\n" \
    "stored in one transaction; if any test fails, none is stored.\n\n" \
    "The command warns if the new declarations (`about`) can break callers of the stored\n" \
    "version. With --compatible, it then stores nothing and exits with status 5.\n\n" \
    "A library is rejected if a stored recipe would no longer load with it. If the new\n" \
    "version starts a data migration, the command waits for it and prints its progress.\n\n"                                                                                    \
    WRITE_HELP

#define RECIPE_NEW_HELP                                                                     \
    "Existing recipes and tests are never overwritten. The command also sets up the Lua\n"  \
    "language server: it writes the annotations of this release to .tidelock/, and creates\n"\
    ".luarc.json if that file does not exist."

#define RECIPE_DOC_HELP                                                                     \
    "Prints the arguments, results and errors that the recipe declares in its `about` table.\n" \
    "NAME is a deployed or built-in recipe, or RECIPE.FUNCTION for one function. An argument\n" \
    "that ends with .lua or contains a slash is read as a FILE, without contacting a server.\n" \
    "-o json prints the declarations."

#define RECIPE_CLIENT_HELP                                                                  \
    "Prints one source file with a typed method for each function of the recipe. The code\n" \
    "uses the client library of its language. NAME and FILE are the same as for\n" \
    "`tidelock recipe doc`. In Java, the file name must match the class name: for a recipe\n" \
    "named my_mail, save the output as MyMailClient.java."

#define RECIPE_CHECK_HELP                                                                   \
    "Checks that the recipe loads, because the servers reject a recipe that does not.\n"    \
    "Also reports names that are undefined in the sandbox, calls to unknown functions of\n" \
    "tx or of a library, and assignments to globals."

#define RECIPE_HISTORY_HELP                                                                 \
    "A version is identified by the zxid of the transaction that stored it. The servers\n"  \
    "keep the 20 most recent versions that were replaced or removed."

#define RECIPE_ROLLBACK_HELP                                                                \
    "Restores the version ZXID, as shown by `tidelock recipe history`. Without ZXID, restores\n" \
    "the previous version. The version that it replaces is added to the history.\n\n" \
    "With a directory, such as ./recipes, the command undoes the latest `tidelock recipe put`\n" \
    "of that directory in one transaction. If you also pass ZXID, it restores the versions\n" \
    "that were deployed at that zxid. In both cases, recipes that were added later are\n" \
    "removed.\n\n" \
    "If a data migration is running, the command aborts it and restores the previous code\n" \
    "and data. If the latest migration has failed, the servers have already rolled it back,\n" \
    "so the command changes nothing unless you pass ZXID.\n" WRITE_HELP

#define RECIPE_STATS_HELP                                                                   \
    "Each server counts from the time that it started. A call that waits runs its function\n" \
    "again each time it is woken, so there can be more runs than calls. Fuel measures CPU\n" \
    "work; 1000000 fuel is about 10 ms. A function that repeatedly exceeds its budget is\n" \
    "throttled: its calls fail with `resting` for the time shown.\n" \
    "For triggers, the last error is also shown. -o json prints all fields."

#define RECIPE_LOG_HELP                                                                     \
    "Each server keeps the last 256 runs that called tx:log() or failed. For each run, the\n" \
    "command prints the log lines and any error with its stack trace. It also prints the\n" \
    "arguments if they are short. NAME is a recipe or a function."

#define RECIPE_WAITING_HELP                                                                 \
    "For each call, prints when it started to wait on the current leader, and the paths\n"  \
    "that it waits for. Also prints the recipe version that the call runs (see\n"           \
    "`tidelock recipe history`)."

#define RECIPE_TEST_HELP                                                                    \
    "TESTS defaults to NAME_test.lua next to NAME.lua. Each test gets its own in-memory\n"  \
    "cluster and controls its sessions, time and leader changes. The output is TAP. With\n" \
    "DIR, runs all tests in the directory, with all of its recipes loaded."

#define RECIPE_EXPLORE_HELP                                                                 \
    "Runs the recipe on an in-memory cluster, and tries different orders of steps. A step\n" \
    "is a call, a cancellation, a timeout, a session end, a leader change or the passage of\n" \
    "time. The command tries all short sequences, and then longer ones at random. It finds\n" \
    "lost wake-ups, script errors, leftover nodes, endless work and violated invariants.\n" \
    "It prints the shortest failing sequence as a test, and then the line coverage.\n"      \
    "\n"                                                                                    \
    "The steps come from the explore() blocks in TESTS, which defaults to NAME_test.lua next\n" \
    "to NAME.lua. If there are none, they are generated from the recipe's functions. With\n" \
    "DIR, explores each recipe in the directory, with all of its recipes loaded.\n"         \
    "\n"                                                                                    \
    "Exits with 1 if it finds a failure, and with 2 if an exploration is invalid."

#define RECIPE_PROFILE_HELP                                                                 \
    "Runs the function against the current tree without writing anything. For each source\n" \
    "line, prints how often it ran and the fuel and time that it used, including the\n"     \
    "functions that it called. The most expensive line comes first. ARGS is the same as\n"  \
    "for `tidelock call`."

#define CALL_HELP                                                                           \
    "ARGS is one JSON value (default null). Pass - to read it from standard input, or\n"    \
    "--file F to read a file. The result is printed as JSON, except that a string is\n"     \
    "printed without quotes. -o json prints {\"value\", \"zxid\"}.\n"                       \
    "\n"                                                                                    \
    "`tidelock call RECIPE.FUNCTION --help` describes the function and its arguments.\n"    \
    "\n"                                                                                    \
    "The call's session closes when this command exits, which releases any lock that the\n" \
    "call acquired; use `tidelock lock` to hold a lock. Unless you pass --timeout, a call\n" \
    "can wait indefinitely.\n"                                                              \
    "\n"                                                                                    \
    "--read runs a read-only function as a query on the connected server, without a\n"      \
    "session. The query is linearizable unless you pass --any. It fails if the function\n"  \
    "writes or waits. --explain prints each step and the fuel used up to that step."
/* clang-format on */

#endif
