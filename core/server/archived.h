/* archived.h -- searches an archive directory. core/backup/archived.h defines the file
 * names. */
#ifndef CORE_SERVER_ARCHIVED_H
#define CORE_SERVER_ARCHIVED_H

#include "core/backup/archived.h"

/* Finds the file that contains `slot` and, among several, reaches furthest. Returns its
 * last slot and its name. Returns 0 if no file contains the slot; `next` is then the
 * first archived slot above it, or 0. Returns (uint64_t) -1 with errno if the directory
 * cannot be read. */
uint64_t archived_find(const char *folder, uint64_t founding, uint64_t slot,
                       char name[ARCHIVED_NAME_MAX], uint64_t *next);
/* The last slot of all; 0: there is none. */
uint64_t archived_last(const char *folder, uint64_t founding);

#endif
