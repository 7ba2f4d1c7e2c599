/* path.h -- resolves relative paths such as "limits", "../x" and "." against the current
 * node of `tidelock shell`. Pure. */
#ifndef CLI_SHELL_PATH_H
#define CLI_SHELL_PATH_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum { SHELL_PATH_MAX = 2 * PATH_BYTES_MAX };

/* Produces the NUL-terminated absolute path, without a trailing slash. Returns false if
 * it is too long, or if `word` is relative and `folder` is NULL. */
bool shell_path(const char *folder, struct bytes word, char path[SHELL_PATH_MAX]);

#endif
