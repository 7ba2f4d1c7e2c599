/* pem.h -- splits a file into PEM blocks (RFC 7468) and the lines between them. Pure.
 *
 * A block may be indented, have any line endings, or follow the previous block on the same
 * line, as after `cat` of files without a final newline. A block whose lines all begin with
 * # or ; is a comment. Any other stray BEGIN or END line is an error, because a certificate
 * would otherwise be dropped silently. */
#ifndef CORE_BASE_PEM_H
#define CORE_BASE_PEM_H

#include "core/base/bytes.h"

/* The file's format and how to convert it, as a constant message; NULL: it may be PEM. */
const char *pem_wrong_format(struct bytes file);

struct pem_reader {
    struct bytes rest;   /* set it to the file, and the other members to zero */
    unsigned line;       /* where the last part or the mistake is, counted from 1 */
    const char *mistake; /* a constant message */
    unsigned lines_done;
};

/* All members are borrowed from the file. */
struct pem_part {
    struct bytes label;  /* such as CERTIFICATE; `ptr` is NULL for a line of text */
    struct bytes text;   /* a block's undecoded content, or the trimmed line */
    struct bytes source; /* the sources of all parts add up to the file */
};

/* Returns false at the end of the file, or after setting `mistake`. */
bool pem_next(struct pem_reader *r, struct pem_part *part);

/* Whether the part is a block whose label ends in `kind`, such as "PRIVATE KEY". */
bool pem_is(const struct pem_part *part, const char *kind);

#endif
