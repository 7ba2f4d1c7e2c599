/* directory.h -- the run-time directory of an embedded server. It contains the server's
 * socket, and the data of an in-memory server.
 *
 * Only the current user can enter it. It is locked while the program runs, so the next
 * program can remove the directories that killed programs left behind. */
#ifndef CORE_LOCAL_DIRECTORY_H
#define CORE_LOCAL_DIRECTORY_H

#include <stddef.h>

enum { LOCAL_DIRECTORY_PATH_MAX = 80 }; /* a socket path has at most 107 bytes */

struct local_directory {
    char path[LOCAL_DIRECTORY_PATH_MAX];
    int lock; /* the descriptor that holds the directory's lock */
};

/* Returns 0, or an error code with a message in `why`. */
int local_directory_make(struct local_directory *r, char *why, size_t why_size);
void local_directory_remove(struct local_directory *r);

#endif
