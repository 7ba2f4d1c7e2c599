/* text_file.h -- reads and writes a small file that may contain a secret.
 *
 * The functions that take options print any error, and return the exit status. */
#ifndef CLI_AUTH_TEXT_FILE_H
#define CLI_AUTH_TEXT_FILE_H

#include "cli/common/options.h"

/* Free `content` with tls_wipe(), also after an error. */
int text_file_read(const struct options *o, const char *path, struct buf *content);

/* Whether the file is readable and has exactly this content. */
bool text_file_has(const char *path, struct bytes content);

/* Creates the file atomically, with mode 0600. Fails if it exists. */
int text_file_create(const struct options *o, const char *path, struct bytes content);

/* Replaces the file atomically, because servers and clients may read it at any moment. The
 * owner and the mode stay the same. A symbolic link stays, and its target is replaced. */
int text_file_replace(const struct options *o, const char *path, struct bytes content);

#endif
