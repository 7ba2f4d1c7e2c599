/* directory.h -- the directory of a server within a program: its socket, and its data when that
 * is kept in memory. Only this user can enter it. Its lock tells that the program lives:
 * what killed ones have left is removed by the next. */
#ifndef CORE_LOCAL_DIRECTORY_H
#define CORE_LOCAL_DIRECTORY_H

#include <stddef.h>

enum { LOCAL_DIRECTORY_PATH_MAX = 80 }; /* a socket's path has 107 characters at most */

struct local_directory {
    char path[LOCAL_DIRECTORY_PATH_MAX];
    int lock; /* descriptor */
};

/* 0; or a code, and one line in `why`. */
int local_directory_make(struct local_directory *r, char *why, size_t why_size);
void local_directory_remove(struct local_directory *r);

#endif
