/* directory.h -- searches and writes an archive directory. core/backup/archived.h defines
 * the file names. The functions keep no state, so any thread may call them. */
#ifndef CORE_ARCHIVE_DIRECTORY_H
#define CORE_ARCHIVE_DIRECTORY_H

#include "core/backup/archived.h"
#include "core/base/bytes.h"

/* This file exists while the directory's uploads work. Its time is when the other site last had all
 * of the directory (cli/backup/offsite.h). */
#define ARCHIVED_UPLOAD_MARK ".uploaded"

/* Appends a struct archived_file for each file of the cluster, or of all clusters if
 * `founding` is NULL. The entries are sorted by cluster and first slot. Returns 0 or an
 * errno. */
int archived_list(const char *folder, const uint64_t *founding, struct buf *files);

/* Returns the file in one cluster's list that contains `slot` and ends latest, or NULL. Sets `next`
 * to the first slot of the next later file, or 0. The search starts at the index `at` and advances
 * it, so that it can go on for a slot behind the returned file. */
const struct archived_file *archived_find(const struct buf *files, size_t *at,
                                          uint64_t slot, uint64_t *next);

struct archived_survey {
    /* The cluster's lowest and highest archived slots, or 0 if nothing is archived. */
    uint64_t first, last;
    /* The highest missing slot between `first` and `last`, or 0 if none is missing. */
    uint64_t gap_last;
    uint64_t missing; /* the first slot at or after `from` that no file contains */
    uint64_t resume;  /* like `missing`, but ignores the slots before `first` */
};

/* The next three functions return 0 or an errno. archived_write() and archived_probe()
 * create the directory if it is missing. */
int archived_survey(const char *folder, uint64_t founding, uint64_t from,
                    struct archived_survey *s);
/* Writes a file atomically. The file is durable on return. */
int archived_write(const char *folder, const char *name, struct bytes content);
/* Tests whether a file can be written, and leaves nothing behind. */
int archived_probe(const char *folder);
/* Deletes the temporary files that a crash has left. Best effort. */
void archived_remove_stale_parts(const char *folder);

#endif
