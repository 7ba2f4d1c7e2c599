#include "core/backup/archived.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void archived_name(char name[ARCHIVED_NAME_MAX], uint64_t founding, uint64_t first,
                   uint64_t last)
{
    snprintf(name, ARCHIVED_NAME_MAX,
             "%016" PRIx64 "-%020" PRIu64 "-%020" PRIu64 ".archive", founding, first, last);
}

bool archived_parse(const char *name, struct archived_file *f)
{
    char same[ARCHIVED_NAME_MAX];

    if (sscanf(name, "%16" SCNx64 "-%20" SCNu64 "-%20" SCNu64, &f->founding, &f->first,
               &f->last) != 3)
        return false;
    archived_name(same, f->founding, f->first, f->last);
    return strcmp(same, name) == 0;
}
