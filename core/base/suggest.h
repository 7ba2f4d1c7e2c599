/* suggest.h -- finds the known word that is closest to a misspelled word. */
#ifndef CORE_BASE_SUGGEST_H
#define CORE_BASE_SUGGEST_H

struct suggest {
    const char *given;
    const char *word; /* the nearest so far; NULL: none is near */
    unsigned slips;   /* the edit distance: missing, extra, wrong or transposed letters */
};

struct suggest suggest_of(const char *given);
void suggest_try(struct suggest *n, const char *word); /* borrowed */

#endif
