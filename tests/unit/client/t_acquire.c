/* t_acquire.c -- tl_acquire(), tl_release() and tl_put_recipes() with an embedded server. */
#include <stdio.h>
#include <string.h>

#include "core/client/tidelock.h"
#include "tests/lib/scratch.h"
#include "tests/lib/tap.h"

static tl_client *c;
static int kept_warnings;

static void on_log(void *ctx, const tl_log_event *e)
{
    (void) ctx;
    kept_warnings += strcmp(e->event, "recipes_kept") == 0;
}

static void begin(void)
{
    static const char source[] =
        "return { about = { take = { grant = { release = 'give' } } },\n"
        "  take = function(tx) return tx:grant('/mine') end,\n"
        "  give = function(tx, args)\n"
        "    if tx:exists('/refuse') then tx:fail('not_now', 'not now') end\n"
        "    if not tx:exists(args.path) then return false end\n"
        "    tx:delete(args.path)\n"
        "  end }";

    IS(tl_connect(&(tl_options){ .servers = "local:", .on_log = on_log }, &c), TL_OK);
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

static void an_older_release_starts_and_keeps_the_newer_recipes(void)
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
    IS(tl_put_recipes(c, directory, &stored), TL_OK);
    IS(stored, 0);
    IS(kept_warnings, 1);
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
    TEST(an_older_release_starts_and_keeps_the_newer_recipes);
    return tap_done();
}
