#include "core/base/suggest.h"

#include <ctype.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

enum { WORD_MAX = 40 };

struct suggest suggest_of(const char *given)
{
    return (struct suggest){ .given = given };
}

static unsigned least(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

static bool same(char a, char b)
{
    return tolower((unsigned char) a) == tolower((unsigned char) b);
}

/* The restricted Damerau-Levenshtein distance, which edits no letter twice. */
static unsigned distance(const char *a, size_t a_len, const char *b, size_t b_len)
{
    unsigned rows[3][WORD_MAX + 1];
    unsigned *before = rows[0], *last = rows[1], *now = rows[2];

    for (unsigned j = 0; j <= b_len; j++) last[j] = j;
    for (unsigned i = 1; i <= a_len; i++) {
        now[0] = i;
        for (unsigned j = 1; j <= b_len; j++) {
            now[j] = least(least(last[j], now[j - 1]) + 1,
                           last[j - 1] + !same(a[i - 1], b[j - 1]));
            if (i > 1 && j > 1 && same(a[i - 1], b[j - 2]) && same(a[i - 2], b[j - 1])) {
                now[j] = least(now[j], before[j - 2] + 1);
            }
        }
        unsigned *const free_row = before;

        before = last;
        last = now;
        now = free_row;
    }
    return last[b_len];
}

/* Accepts one edit in a short word, and two in a word of six or more letters. A prefix also
 * matches. */
void suggest_try(struct suggest *n, const char *word)
{
    const size_t given_len = strlen(n->given), word_len = strlen(word);

    if (given_len < 2 || given_len > WORD_MAX || word_len > WORD_MAX) return;
    const bool starts = word_len > given_len && strncasecmp(word, n->given, given_len) == 0;
    const unsigned slips = starts ? 1 : distance(n->given, given_len, word, word_len);

    if (slips > (given_len < 6 ? 1 : 2) || slips >= word_len) return;
    if (n->word != NULL && slips >= n->slips) return;
    n->word = word;
    n->slips = slips;
}
