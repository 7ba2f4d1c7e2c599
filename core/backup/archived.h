/* archived.h -- the names of archive files: ID-FIRST-LAST.archive. ID is the cluster ID
 * (`founding`) in hexadecimal, and FIRST and LAST are 20-digit slot numbers. */
#ifndef CORE_BACKUP_ARCHIVED_H
#define CORE_BACKUP_ARCHIVED_H

#include <stdbool.h>
#include <stdint.h>

enum { ARCHIVED_NAME_MAX = 80 };

struct archived_file {
    uint64_t founding, first, last;
};

/* Returns false if the name is not that of an archive file. */
bool archived_parse(const char *name, struct archived_file *f);
void archived_name(char name[ARCHIVED_NAME_MAX], uint64_t founding, uint64_t first,
                   uint64_t last);

#endif
