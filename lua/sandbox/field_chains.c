#include "lua/sandbox/field_chains.h"

#include <ctype.h>

enum { DEPTH_MAX = 256 }; /* Lua's parser allows 200 levels */

/* The chains within one pair of brackets. */
struct chain_level {
    size_t current, longest;
};

static int byte_at(struct bytes s, size_t at)
{
    return at < s.len ? s.ptr[at] : 0;
}

static bool is_word_byte(int c)
{
    return c == '_' || isalnum(c);
}

/* Returns the length of a long bracket such as [==[, or 0. */
static size_t long_bracket_len(struct bytes s, size_t at, int bracket)
{
    size_t len = 1;

    if (byte_at(s, at) != bracket) return 0;
    while (byte_at(s, at + len) == '=') len++;
    return byte_at(s, at + len) == bracket ? len + 1 : 0;
}

/* A comment is a token too. */
static size_t token_end(struct bytes s, size_t at)
{
    const int c = s.ptr[at];
    const bool is_comment = c == '-' && byte_at(s, at + 1) == '-';
    const size_t bracket = long_bracket_len(s, is_comment ? at + 2 : at, '[');

    at++;
    if (bracket > 0) {
        while (at < s.len && long_bracket_len(s, at, ']') != bracket) at++;
        return at + bracket;
    }
    if (c == '"' || c == '\'') {
        while (at < s.len && s.ptr[at] != c) at += s.ptr[at] == '\\' ? 2 : 1;
        return at + 1;
    }
    while (is_comment && at < s.len && s.ptr[at] != '\n' && s.ptr[at] != '\r') at++;
    while (c == '.' && byte_at(s, at) == '.') at++;
    while (is_word_byte(c) && is_word_byte(byte_at(s, at))) at++;
    return at;
}

size_t field_chains_longest(struct bytes source, size_t *tokens)
{
    struct chain_level levels[DEPTH_MAX] = { { 0 } };
    size_t depth = 0;
    bool follows_dot = false;

    *tokens = 0;
    for (size_t at = 0, end; at < source.len; at = end) {
        end = token_end(source, at);
        const int c = end == at + 1 ? source.ptr[at] : 0;

        if (isspace(c) || (c == 0 && source.ptr[at] == '-')) continue;
        ++*tokens;
        if (c == '(' || c == '[') {
            if (++depth == DEPTH_MAX) return *tokens = source.len;
            levels[depth] = (struct chain_level){ 0 };
        } else if ((c == ')' || c == ']') && depth > 0) {
            depth--;
            levels[depth].current += levels[depth + 1].longest + (c == ']');
        } else if (c != '.') {
            levels[depth].current = follows_dot ? levels[depth].current + 1 : 0;
        }
        follows_dot = c == '.';
        if (levels[depth].current > levels[depth].longest)
            levels[depth].longest = levels[depth].current;
    }
    return levels[0].longest;
}
