/* t_profile.c -- a profile reports how often each line ran and what it cost.
 *
 * Method: calls are explained on an in-memory server, so they write nothing. */
#include "core/resolver/inside.h"
#include "core/resolver/inspect.h"
#include "tests/lib/recipes/trial_one.h"

static struct explained told;

static void explain(const char *recipe, const char *function)
{
    const struct query query = { .recipe = bytes_str(recipe),
                                 .function = bytes_str(function),
                                 .args = BYTES_LIT("\xc0") };

    explained_fini(&told);
    told = (struct explained){ 0 };
    resolver_explain(t.resolver, &query, &told);
}

static size_t count(void)
{
    return told.steps.lines->len / sizeof(struct script_line);
}

static const struct script_line *lines(void)
{
    return (const void *) told.steps.lines->ptr;
}

static struct script_line line(const char *recipe, uint32_t number)
{
    for (size_t i = 0; i < count(); i++) {
        if (lines()[i].line == number && strcmp(lines()[i].source, recipe) == 0) {
            return lines()[i];
        }
    }
    return (struct script_line){ 0 };
}

static uint64_t fuel_of_all(void)
{
    uint64_t fuel = 0;

    for (size_t i = 0; i < count(); i++) fuel += lines()[i].fuel;
    return fuel;
}

static void a_line_has_what_it_and_its_c_functions_took(void)
{
    begin();
    IS(put_source("one", "local one = {}\n"
                         "local function sort() local all = {}\n"
                         "  for i = 1, 500 do all[i] = 500 - i end\n"
                         "  table.sort(all)\n"
                         "end\n"
                         "function one.f(tx)\n"
                         "  tx:create('/a') sort()\n"
                         "  tx:set('/a', 'x')\n"
                         "end\n"
                         "return one\n"),
       0);
    explain("one", "f");
    IS(told.result.code, 0);
    IS(line("one", 3).times, 500);
    IS(line("one", 4).times, 1);
    OK(line("one", 4).fuel > 5000);
    IS(line("one", 7).times, 1); /* once, although sort() returned to this line */
    OK(line("one", 7).fuel >= 150 && line("one", 7).fuel < 400);
    OK(line("one", 8).fuel >= 150 && line("one", 8).fuel < 400);
    end();
}

static void calls_and_event_functions_have_lines_of_their_own_and_nothing_counts_twice(void)
{
    begin();
    IS(put_source("inner", "return { f = function(tx)\n"
                           "  for i = 1, 20 do tx:create('/i' .. i) end\n"
                           "end }\n"),
       0);
    IS(put_source("outer", "local outer = { on = { { path = '/i7', react = '_hear' } } }\n"
                           "function outer.f(tx)\n"
                           "  tx:call('inner.f')\n"
                           "  tx:create('/o')\n"
                           "end\n"
                           "function outer._hear(tx)\n"
                           "  tx:create('/heard')\n"
                           "end\n"
                           "return outer\n"),
       0);
    explain("outer", "f"); /* loads them */
    explain("outer", "f");
    IS(told.result.code, 0);
    OK(line("inner", 2).fuel >= 20 * 150);
    OK(line("outer", 3).fuel < 1000);
    OK(line("outer", 4).fuel >= 150 && line("outer", 4).fuel < 400);
    IS(line("outer", 7).times, 1);
    OK(fuel_of_all() <= told.fuel && fuel_of_all() + 2000 > told.fuel);
    end();
}

static void one_that_goes_over_its_budget_is_told_as_far_as_it_came(void)
{
    begin();
    IS(put_source("wild", "return { f = function()\n"
                          "  while true do\n"
                          "    local a = 1\n"
                          "  end\n"
                          "end, g = function() return 1 end }\n"),
       0);
    explain("wild", "f");
    IS(told.result.code, ERR_OVER_BUDGET);
    IS(line("wild", 3).times + line("wild", 2).times + line("wild", 4).times,
       SCRIPT_LINES_MAX);
    explain("wild", "g");
    IS(told.result.code, 0);
    IS(line("wild", 3).times, 0); /* each call starts a new profile */
    IS(line("wild", 5).times, 1);
    end();
}

static void a_call_is_explained_at_the_format_level_of_the_cluster(void)
{
    begin();
    IS(put_source("new", "return { f = function(tx) tx:require_level(3, 'f') end }"), 0);
    explain("new", "f");
    IS(told.result.code, 0);
    resolver_stop(t.resolver); /* like a follower that has never led */
    t.resolver->level.number = 0;
    explain("new", "f");
    IS(told.result.code, 0);
    end();
}

int main(void)
{
    TEST(a_call_is_explained_at_the_format_level_of_the_cluster);
    TEST(a_line_has_what_it_and_its_c_functions_took);
    TEST(calls_and_event_functions_have_lines_of_their_own_and_nothing_counts_twice);
    TEST(one_that_goes_over_its_budget_is_told_as_far_as_it_came);
    explained_fini(&told);
    return tap_done();
}
