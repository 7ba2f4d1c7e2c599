/* files.h -- small conveniences for the files that `deploy` reads and writes. */
#ifndef CLI_DEPLOY_FILES_H
#define CLI_DEPLOY_FILES_H

#include <limits.h>

#include "cli/common/options.h"

struct file_path {
    char text[PATH_MAX];
};

struct file_path path_of(const char *folder, const char *name, const char *suffix);
bool file_exists(const char *path);

/* The functions below print any error, and return the exit status. */

/* A file that does not exist reads as empty. Free `content` with tls_wipe(). */
int file_read_if_exists(const struct options *o, const char *path, struct buf *content);
/* Creates the file with mode 0600, or replaces it, atomically. An equal file is not touched. */
int file_store(const struct options *o, const char *path, struct bytes content);
/* Reports errno. */
int file_fail(const struct options *o, const char *action, const char *path);

#endif
