/* audit_files.h -- lines that are written down for auditors: DATA/audit/N.log, the newest
 * AUDIT_FILES_MAX of AUDIT_FILE_BYTES, for the owner alone.
 *
 * A thread writes, and nobody waits for it: whoever has lines asks for room first, and
 * keeps what finds none, or makes it anew later. A full disk is tried again each second.
 * What was taken is written whole and in its order; a process that dies may lose the last
 * of it. */
#ifndef CORE_SERVER_SETUP_AUDIT_FILES_H
#define CORE_SERVER_SETUP_AUDIT_FILES_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum {
    AUDIT_FILES_MAX = 16,
    AUDIT_FILE_BYTES = LIMIT(64 << 20, 4096),
    AUDIT_WAITING_BYTES = LIMIT(4 << 20, 8192),
};

struct audit_files;

/* NULL when there can be no such files; why is in the log then. `zxid`: the newest that a
 * line names; 0: none does. */
struct audit_files *audit_files_open(const char *data, uint64_t *zxid);
/* Waits some moments for the last lines. NULL is fine. */
void audit_files_close(struct audit_files *f);

bool audit_files_have_room(struct audit_files *f);
void audit_files_put(struct audit_files *f, struct bytes lines);

#endif
