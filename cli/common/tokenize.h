/* tokenize.h -- splits a line into words, with a shell's single quotes, double quotes
 * and backslashes. It expands no variables or patterns. Pure. */
#ifndef CLI_COMMON_TOKENIZE_H
#define CLI_COMMON_TOKENIZE_H

#include "core/base/bytes.h"

enum { SHELL_WORDS_MAX = 2048 };

struct shell_words {
    char *at[SHELL_WORDS_MAX + 1]; /* ended by NULL */
    size_t count;
    bool goes_on; /* the line ends within the last word; a new word begins else */
    size_t last;  /* where it begins in the line */
    char *text;   /* owns the words */
};

/* Returns NULL, or what is wrong with the line: the words up to there are filled in all the
 * same. shell_words_free() is due in any case. */
const char *shell_words_split(struct shell_words *w, const char *line);
void shell_words_free(struct shell_words *w);

/* Appends the word so that it is read as this one word again. */
void shell_words_quote(struct buf *out, struct bytes word);

#endif
