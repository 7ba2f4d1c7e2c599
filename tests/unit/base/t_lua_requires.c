/* t_lua_requires.c -- finding calls of `require` in Lua source. */
#include <stdlib.h>
#include <string.h>

#include "core/base/lua_requires.h"
#include "tests/lib/tap.h"

static bool finds(const char *source)
{
    return lua_source_requires(bytes_str(source), "a");
}

static void every_form_of_the_call_counts(void)
{
    OK(finds("require 'a'"));
    OK(finds("x=require(\n\"a\")"));
    OK(finds("require --[[ ]] [=[a]=]"));
    OK(finds("print('--', \"\\\\\", [[']]) require 'a'"));
}

static void comments_strings_and_other_names_do_not_count(void)
{
    OK(!finds("-- require 'a'"));
    OK(!finds("--[=[ ]]\nrequire 'a' ]=]"));
    OK(!finds("x = \"\\\" \\z\n require 'a'\""));
    OK(!finds("x = [[\nrequire 'a']]"));
    OK(!finds("my_require 'a' require 'ab' require 'b' 'a'"));
}

/* The source has its exact size, so that AddressSanitizer detects a read beyond it. */
static void any_text_may_follow_a_call_but_none_replaces_it(void)
{
    static const char alphabet[] = "-[]='\"\\z\r\n(a ";
    unsigned seed = 1;

    for (size_t round = 0; round < 20000; round++) {
        const size_t head = round % 2 == 0 ? strlen("require'a'") : 0;
        const size_t len = head + 1 + round % 17;
        char *source = malloc(len);

        memcpy(source, "require'a'", head);
        for (size_t i = head; i < len; i++)
            source[i] = alphabet[(size_t) rand_r(&seed) % (sizeof alphabet - 1)];
        OK(lua_source_requires(bytes_of(source, len), "a") == (head > 0));
        free(source);
    }
}

int main(void)
{
    TEST(every_form_of_the_call_counts);
    TEST(comments_strings_and_other_names_do_not_count);
    TEST(any_text_may_follow_a_call_but_none_replaces_it);
    return tap_done();
}
