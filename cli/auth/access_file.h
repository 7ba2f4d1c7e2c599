/* access_file.h -- writes the access file for `tidelock user add`.
 *
 * Only its owner can read the file. An existing file is never overwritten, because its
 * key could not be recovered. */
#ifndef CLI_AUTH_ACCESS_FILE_H
#define CLI_AUTH_ACCESS_FILE_H

#include <limits.h>

#include "cli/common/options.h"
#include "core/client/protocol/servers.h"

struct user_access_file {
    char path[PATH_MAX]; /* The path "-" means standard output. */
    int fd;
};

/* The content of the file. All members are borrowed. */
struct user_access {
    struct bytes name, note, cluster, key, ca; /* note, cluster and ca may be empty */
    const struct servers *servers;
};

/* Creates the access file, still empty. Call it before requesting a key, because the server
 * returns each key only once. The path is --to, or NAME.access in the current directory. Prints
 * any error, and returns the exit status. */
int user_access_file_make(const struct options *o, const char *name,
                          struct user_access_file *f);
/* Writes the file, or deletes it if that fails. Returns the exit status. */
int user_access_file_fill(const struct options *o, struct user_access_file *f,
                          const struct user_access *a);
/* Appends the whole content of an access file to `text`. */
void user_access_put(struct buf *text, const struct user_access *a);
/* Appends the line `servers = ...`, unless the list is empty. */
void user_access_put_servers(struct buf *text, const struct servers *s);
/* Deletes the empty file if no key was written to it. */
void user_access_file_drop(struct user_access_file *f);

#endif
