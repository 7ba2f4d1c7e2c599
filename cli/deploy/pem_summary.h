/* pem_summary.h -- which CAs a file trusts, and whom its own certificate names. */
#ifndef CLI_DEPLOY_PEM_SUMMARY_H
#define CLI_DEPLOY_PEM_SUMMARY_H

#include "core/tls/cert_file.h"

enum { PEM_SUMMARY_TEXT_MAX = 4096 };

/* The lists are separated by spaces. All are "" if the file has no valid certificates. */
struct pem_summary {
    char roots[PEM_SUMMARY_TEXT_MAX];  /* fingerprints */
    char issuer[TLS_FINGERPRINT_SIZE]; /* of the file's own certificate */
    char names[PEM_SUMMARY_TEXT_MAX];
};

struct pem_summary pem_summarize(struct bytes file);

/* Returns the first word of `words` that is in neither of the other lists; empty: none. */
struct bytes first_word_missing(const char *words, const char *list,
                                const char *other_list);

#endif
