/* t_acquire.c -- tl_acquire(), tl_release() and tl_put_recipes() with an embedded server. */
#include <stdio.h>
#include <string.h>

#include "core/client/tidelock.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

static tl_client *c;

static void begin(void)
{
    static const char source[] =
        "return { about = { take = { grant = { release = 'give' } } },\n"
        "  take = function(tx) return tx:grant('/mine') end,\n"
        "  give = function(tx, args)\n"
        "    if tx:exists('/refuse') then tx:fail('not_now', 'not now') end\n"
        "    if not tx:exists(args.path) then return false end\n"
        "    if tx:exists('/obstacle') then tx:create('/obstacle', '') end\n"
        "    tx:delete(args.path)\n"
        "  end }";

    IS(tl_connect(&(tl_options){ .servers = "local:" }, &c), TL_OK);
    IS(tl_create(c, "/tidelock/recipes/my", source, strlen(source), TL_PARENTS, NULL, NULL,
                 NULL),
       TL_OK);
}

static void a_grant_ends_even_if_its_release_function_fails(void)
{
    tl_lock grant;
    tl_stat stat;

    begin();
    IS(tl_acquire(c, "my.take", NULL, 0, NULL, &grant, NULL, NULL), TL_OK);
    IS(tl_create(c, "/refuse", NULL, 0, 0, NULL, NULL, NULL), TL_OK);
    IS(tl_release(c, &grant), TL_REFUSED);
    IS(tl_delete(c, "/refuse", -1, NULL), TL_OK); /* it follows the library's own delete */
    IS(tl_get_stat(c, "/mine", &stat), TL_NO_NODE);
    IS(tl_release(c, &grant), TL_OK);
    tl_close(c);
}

static void a_release_that_returns_false_reports_the_loss(void)
{
    tl_lock grant;

    begin();
    IS(tl_acquire(c, "my.take", NULL, 0, NULL, &grant, NULL, NULL), TL_OK);
    IS(tl_delete(c, grant.path, -1, NULL), TL_OK);
    IS(tl_release(c, &grant), TL_NO_NODE);
    tl_close(c);
}

static void any_grant_is_released_as_often_as_it_was_entered(void)
{
    const tl_call_options options = { .size = sizeof options, .reentrant = true };
    tl_lock lock;
    tl_stat stat;

    begin();
    for (int i = 0; i < 2; i++) IS(tl_lock_acquire_as(c, "/a", 0, &options, &lock), TL_OK);
    IS(tl_release(c, &lock), TL_OK);
    IS(tl_get_stat(c, lock.path, &stat), TL_OK);
    IS(tl_release(c, &lock), TL_OK);
    IS(tl_get_stat(c, lock.path, &stat), TL_NO_NODE);
    tl_close(c);
}

static int commit(const char *path, const tl_lock *grant)
{
    const tl_op op = { .kind = TL_OP_CREATE, .path = path };
    const tl_call_options last = { .size = sizeof last, .release = grant };

    return tl_multi_as(c, &op, 1, &last, NULL, NULL, NULL);
}

static bool exists(const char *path)
{
    tl_stat stat;

    return tl_get_stat(c, path, &stat) == TL_OK;
}

static void a_commit_releases_its_grant_whatever_its_outcome(void)
{
    static const struct {
        const char *path;
        int code;
    } cases[] = { { "/new", TL_OK },
                  { "/new", TL_NODE_EXISTS },
                  { "relative", TL_BAD_PATH } };
    tl_lock grant;

    begin();
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        IS(tl_acquire(c, "my.take", NULL, 0, NULL, &grant, NULL, NULL), TL_OK);
        IS(commit(cases[i].path, &grant), cases[i].code);
        OK(exists("/new") && !exists("/mine"));
        IS(tl_release(c, &grant), TL_OK);
    }
    tl_close(c);
}

static void a_commit_writes_nothing_without_its_grant(void)
{
    tl_lock grant;

    begin();
    IS(tl_lock_acquire(c, "/a", 0, &grant), TL_OK);
    IS(tl_delete(c, grant.path, -1, NULL), TL_OK);
    IS(commit("/new", &grant), TL_GUARD_FAILED);
    IS(commit("/new", &grant), TL_GUARD_FAILED);
    OK(!exists("/new"));
    tl_close(c);
}

static void a_commit_needs_a_grant_of_this_client(void)
{
    tl_lock grant = { .path = "/other" };
    tl_stat stat;

    begin();
    IS(tl_create(c, grant.path, NULL, 0, 0, NULL, NULL, NULL), TL_OK);
    IS(tl_get_stat(c, grant.path, &stat), TL_OK);
    grant.token = stat.czxid; /* the servers would accept it as a guard */
    IS(commit("/new", &grant), TL_GUARD_FAILED);
    OK(!exists("/new") && exists(grant.path));
    tl_close(c);
}

static void a_commit_reports_its_transaction_even_if_the_release_is_rejected(void)
{
    const tl_op op = { .kind = TL_OP_CREATE, .path = "/obstacle" };
    tl_lock grant;
    const tl_call_options last = { .size = sizeof last, .release = &grant };
    int failed;

    begin();
    IS(tl_acquire(c, "my.take", NULL, 0, NULL, &grant, NULL, NULL), TL_OK);
    IS(tl_multi_as(c, &op, 1, &last, NULL, NULL, &failed), TL_OK);
    IS(failed, TL_STILL_HELD);
    OK(exists(grant.path));
    IS(tl_delete(c, "/obstacle", -1, NULL), TL_OK);
    IS(tl_release(c, &grant), TL_OK);
    OK(!exists(grant.path));
    tl_close(c);
}

static void count_end(void *ctx, const tl_result *r)
{
    (void) r;
    ++*(int *) ctx;
}

static void a_commit_ends_once_if_it_is_cancelled_or_the_client_closes(void)
{
    const tl_op op = { .kind = TL_OP_CHECK, .path = "/", .version = -1 };
    tl_lock grant;
    const tl_call_options last = { .size = sizeof last, .release = &grant };
    int ends = 0;

    begin();
    IS(tl_lock_acquire(c, "/a", 0, &grant), TL_OK);
    tl_cancel(c, tl_multi_as_async(c, &op, 1, &last, NULL, NULL));
    IS(tl_lock_acquire(c, "/a", 0, &grant), TL_OK); /* the release has continued */
    OK(tl_multi_as_async(c, &op, 1, &last, count_end, &ends) != 0);
    tl_close(c);
    IS(ends, 1);
}

static void write_recipe(const char *directory, const char *name, int number)
{
    char path[4096];

    snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = fopen(path, "w");

    fprintf(file, "return { of = function() return %d end }", number);
    fclose(file);
}

static int64_t price(void)
{
    void *value = NULL;
    size_t len = 0;
    int64_t number = 0;

    IS(tl_query(c, "price.of", NULL, 0, &value, &len), TL_OK);
    OK(tl_value_number(value, len, NULL, &number));
    tl_free(value);
    return number;
}

static void an_earlier_source_is_refused(void)
{
    char directory[1024];
    size_t stored;

    OK(scratch_make(directory, sizeof directory, "recipes"));
    begin();
    for (int number = 1; number <= 3; number++) {
        write_recipe(directory, "price.LUA", number);
        IS(tl_put_recipes(c, directory, &stored), TL_OK);
        IS(stored, 1);
    }
    write_recipe(directory, "price.LUA", 1);
    IS(tl_put_recipes(c, directory, &stored), TL_REFUSED);
    STR(tl_recipe_code(), "replaced");
    write_recipe(directory, "new.lua", 1);
    IS(tl_put_recipes(c, directory, &stored), TL_REFUSED);
    IS(price(), 3);
    scratch_wipe(directory);
    tl_close(c);
}

int main(void)
{
    TEST(a_grant_ends_even_if_its_release_function_fails);
    TEST(a_release_that_returns_false_reports_the_loss);
    TEST(any_grant_is_released_as_often_as_it_was_entered);
    TEST(a_commit_releases_its_grant_whatever_its_outcome);
    TEST(a_commit_writes_nothing_without_its_grant);
    TEST(a_commit_needs_a_grant_of_this_client);
    TEST(a_commit_reports_its_transaction_even_if_the_release_is_rejected);
    TEST(a_commit_ends_once_if_it_is_cancelled_or_the_client_closes);
    TEST(an_earlier_source_is_refused);
    return tap_done();
}
