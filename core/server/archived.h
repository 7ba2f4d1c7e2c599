/* archived.h -- searches and writes an archive directory. core/backup/archived.h defines
 * the file names. The functions keep no state, so any thread may call them. */
#ifndef CORE_SERVER_ARCHIVED_H
#define CORE_SERVER_ARCHIVED_H

#include "core/backup/archived.h"
#include "core/base/bytes.h"

/* Finds the file that contains `slot` and, among several, reaches furthest. Returns its
 * last slot and its name. Returns 0 if no file contains the slot; `next` is then the
 * first archived slot above it, or 0. Returns (uint64_t) -1 with errno if the directory
 * cannot be read. */
uint64_t archived_find(const char *folder, uint64_t founding, uint64_t slot,
                       char name[ARCHIVED_NAME_MAX], uint64_t *next);

struct archived_survey {
    uint64_t first, last; /* of all files of the cluster; 0: there are none */
    uint64_t gap_last;    /* the highest missing slot between them; 0: none */
    uint64_t missing;     /* the first slot at or after `from` that no file contains */
    uint64_t resume;      /* the same, but ignoring the slots before `first` */
};

/* These return 0 or an errno. The last two create the directory if it is missing. */
int archived_survey(const char *folder, uint64_t founding, uint64_t from,
                    struct archived_survey *s);
/* The file is durable on return, and never appears incomplete under its name. */
int archived_write(const char *folder, const char *name, struct bytes content);
/* Tests whether a file can be written, and leaves nothing behind. */
int archived_probe(const char *folder);

#endif
