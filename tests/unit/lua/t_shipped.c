/* t_shipped.c -- which text of a shipped recipe runs: the one of the cluster's level.
 *
 * Method: two lists of recipes of the test's own, since none of ours changed its tree so
 * far. */
#include "core/base/level.h"
#include "lua/host/shipped.h"
#include "tests/lib/tap.h"

#define TEXT(text) (const unsigned char *) text, sizeof text - 1

static const struct recipe_shipped newest[] = { { "lock", TEXT("new lock") },
                                                { "queue", TEXT("queue") },
                                                { NULL, NULL, 0 } };
static const struct recipe_shipped before[] = { { "lock", TEXT("old lock") },
                                                { NULL, NULL, 0 } };

static bool runs(const char *name, uint32_t level, const char *text)
{
    const struct recipe_shipped *r =
        shipped_at_level(newest, before, bytes_str(name), level);

    if (r == NULL) return text == NULL;
    return text != NULL && bytes_equal(bytes_of(r->source, r->len), bytes_str(text));
}

static void a_cluster_of_the_level_before_runs_the_text_of_that_level(void)
{
    OK(runs("lock", LEVEL_NEWEST - 1, "old lock"));
    OK(runs("lock", LEVEL_NEWEST, "new lock"));
    OK(runs("lock", 0, "new lock"));
}

static void a_recipe_whose_tree_did_not_change_has_one_text(void)
{
    OK(runs("queue", LEVEL_NEWEST - 1, "queue"));
    OK(runs("queue", LEVEL_NEWEST, "queue"));
    OK(runs("none", LEVEL_NEWEST, NULL));
}

int main(void)
{
    TEST(a_cluster_of_the_level_before_runs_the_text_of_that_level);
    TEST(a_recipe_whose_tree_did_not_change_has_one_text);
    return tap_done();
}
