/* access_file.h -- reads a client's access file, whose format is in protocol/access.h. The file
 * is reread for each connection, so a new key or CA needs no restart.
 *
 * An access file implies TLS. Its key is sent only over TLS or a Unix socket. */
#ifndef CORE_CLIENT_ACCESS_FILE_H
#define CORE_CLIENT_ACCESS_FILE_H

#include "core/client/protocol/access.h"

enum { ACCESS_FILE_WHY_MAX = 512 };

struct access_file {
    struct buf text; /* the file's content, which `access` points into */
    struct access access;
    bool is_open_to_all; /* every user of this machine can read the file */
};

/* Returns `option`, or $TIDELOCK_ACCESS if `option` is NULL. Returns NULL if that value is
 * unset or empty. */
const char *access_file_path(const char *option);

/* Reads and parses the file, which may block on the disk. If the file is invalid, returns false
 * and puts the file name, line and remedy in `why`. Call access_file_wipe() afterwards, even on
 * failure. */
bool access_file_read(struct access_file *f, const char *path,
                      char why[ACCESS_FILE_WHY_MAX]);
void access_file_wipe(struct access_file *f); /* erases the key from memory */

#endif
