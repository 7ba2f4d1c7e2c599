/* path.h -- relative paths of `tidelock shell`: "limits", "../x" and "." below the
 * node that one stands at. Pure. */
#ifndef CLI_SHELL_PATH_H
#define CLI_SHELL_PATH_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum { SHELL_PATH_MAX = 2 * PATH_BYTES_MAX };

/* The absolute path, ended by zero, without a slash at its end. `folder` NULL: only
 * absolute ones mean something. False: it does not fit, or is relative to nothing. */
bool shell_path(const char *folder, struct bytes word, char path[SHELL_PATH_MAX]);

#endif
