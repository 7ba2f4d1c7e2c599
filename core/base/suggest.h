/* suggest.h -- finds the known word that is closest to a misspelled word. */
#ifndef CORE_BASE_SUGGEST_H
#define CORE_BASE_SUGGEST_H

struct suggest {
    const char *given;
    /* The closest word so far, or NULL if no word is close enough. */
    const char *word;
    unsigned slips; /* the edit distance: missing, extra, wrong or transposed letters */
};

struct suggest suggest_of(const char *given);
/* Considers one known word. `n` keeps a pointer to the word if it is the closest so far. */
void suggest_try(struct suggest *n, const char *word);

#endif
