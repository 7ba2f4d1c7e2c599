/* audit_files.h -- the files of the audit log, DATA/audit/N.log. The newest
 * AUDIT_FILES_MAX files of AUDIT_FILE_BYTES are kept, and only their owner can access
 * them.
 *
 * A thread writes them, and no caller waits for it. A caller first checks for buffer
 * space, and keeps the lines that do not fit or regenerates them later. Accepted lines are
 * written whole and in order, but a crash may lose the newest.
 *
 * Any client can cause lines, and no delete frees them, so they must not fill the disk. While
 * space is scarce, only AUDIT_SCARCE_BYTES_MAX are written. The rest is retried every second.
 *
 * Other programs may rotate the files. If the current file was moved or removed, the next
 * write creates it again. If it was removed or truncated, a `missing` line marks the gap. */
#ifndef CORE_SERVER_SETUP_AUDIT_FILES_H
#define CORE_SERVER_SETUP_AUDIT_FILES_H

#include "core/base/bytes.h"
#include "core/base/limits.h"

enum {
    AUDIT_FILES_MAX = 16,
    AUDIT_FILE_BYTES = LIMIT(64 << 20, 4096),
    AUDIT_WAITING_BYTES = LIMIT(4 << 20, 8192),
    /* The caller must write a line with `zxid=` at least once in this many bytes, because
     * audit_files_open() searches only the end of the file for the newest zxid. */
    AUDIT_MARK_BYTES = 32 << 10,
    AUDIT_SPARED_BYTES = 64 << 20, /* less free space is scarce */
    AUDIT_SCARCE_BYTES_MAX = 256 << 10,
};

struct audit_files;

/* Opens the audit files. Logs the reason and returns NULL if they cannot be used. `zxid`
 * receives the newest zxid in the files, or 0. */
struct audit_files *audit_files_open(const char *data, uint64_t *zxid);
/* Waits briefly for the last lines to be written. Accepts NULL. */
void audit_files_close(struct audit_files *f);

/* Appends the start of a line, "time=2026-12-24T17:08:06.434Z". */
void audit_put_time(struct buf *out, int64_t time_ms);

void audit_files_note_disk(struct audit_files *f, bool is_full);
bool audit_files_have_room(struct audit_files *f);
void audit_files_put(struct audit_files *f, struct bytes lines);

#endif
