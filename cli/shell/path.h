/* path.h -- resolves relative paths such as "limits", "../x" and "." against the current
 * node of `tidelock shell`. Pure. */
#ifndef CLI_SHELL_PATH_H
#define CLI_SHELL_PATH_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum { SHELL_PATH_MAX = 2 * PATH_BYTES_MAX };

/* The absolute path, ended by zero, without a slash at its end. `folder` NULL: only
 * absolute ones mean something. False: it does not fit, or is relative to nothing. */
bool shell_path(const char *folder, struct bytes word, char path[SHELL_PATH_MAX]);

#endif
