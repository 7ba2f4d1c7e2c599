/* recipe.h -- what the commands about recipes share. */
#ifndef CLI_RECIPE_RECIPE_H
#define CLI_RECIPE_RECIPE_H

#include "cli/common/remote.h"
#include "cli/common/shipped.h"
#include "lua/host/shipped.h"

bool recipe_name_is_legal(struct bytes name);

/* The file's base name without .lua. Borrowed. */
struct bytes recipe_name_of_file(const char *file);

/* `file` ends with .lua. If it exists only with capitals in that extension, this corrects it. */
void recipe_match_extension(char *file);

/* Whether the first word, RECIPE or RECIPE.FUNCTION, selects this function. Without that word,
 * every function is selected. */
bool recipe_is_selected(const struct options *o, struct bytes function);
/* The built-in recipe of this name in this program, or NULL. */
const struct recipe_shipped *recipe_find_shipped(struct bytes name);

/* Opens the service and runs `fn` with the path of the recipe that the first word names.
 * Returns the exit status. */
int recipe_with(const struct options *o, uint32_t session_timeout_ms,
                int (*fn)(const struct options *o, struct remote *remote, const char *path));

/* Tells why there is no recipe of the first word in the tree. Returns the exit status. */
int recipe_fail_missing(const struct options *o, struct remote *remote);

/* Prints the version that the second word names. Returns the exit status. */
int recipe_show_version(const struct options *o, struct remote *remote, const char *path);

/* Prints the source of the version `zxid` as `recipe show` does. Returns the exit status. */
int recipe_print_source(const struct options *o, uint64_t zxid, struct bytes source);

/* Stores the source at `path`, the recipe of the first word, and prints its version. Returns
 * the exit status. */
int recipe_store(const struct options *o, struct remote *remote, const char *path,
                 struct bytes source);

/* What `tidelock recipe check` finds in the source of `file` that loads (the servers refuse any other).
 * Returns 0, or the exit status, and it was told. */
int recipe_own_check(const struct options *o, const char *file, struct bytes name,
                     struct bytes source);

/* recipes/lock.lua has its tests in recipes/lock_test.lua. False: the name is too long. */
bool recipe_tests_name(const char *file, char *out, size_t size);

/* Reads a recipe's source. If the file has the tests of a recipe instead, it names that recipe's
 * file and returns `if_tests`. Otherwise returns 0 or the exit status. */
int recipe_read_file(const struct options *o, const char *file, struct buf *source, int if_tests);

/* Runs the tests beside `file`, if there are any. Returns 0, or the exit status, and what
 * failed was told. */
int recipe_own_tests(const struct options *o, const char *file, struct bytes name,
                     struct bytes source);

/* Prints the report of tests or explorations, and with -o json also their numbers. Returns the
 * exit status. */
int recipe_print_report(const struct options *o, unsigned run, unsigned failed, struct bytes text);

/* The tests that failed, and before each why. */
void recipe_tell_failures(const struct options *o, struct bytes text);

#endif
