/* archive.h -- `archive = DIR`: copies chosen slots to files, every minute or when many
 * have accumulated. With a backup, they allow a restore to any later point in time
 * (restore.h).
 *
 * Files are named by their slots, and all servers may share one directory. The leader
 * writes slightly earlier, and a server skips the slots that are already there. Overlaps
 * are harmless. An unwritable directory does not stop the server: the missing slots
 * remain available for as long as the log retains them. After that the archive has a
 * gap, which is logged.
 *
 * The event loop reads the log a few slots at a time, and a thread writes the files. */
#ifndef CORE_SERVER_ARCHIVE_H
#define CORE_SERVER_ARCHIVE_H

#include <uv.h>

#include "core/backup/slots.h"
#include "core/server/archived.h"
#include "core/server/setup/config.h"
#include "core/server/loop/driver.h"

struct archive {
    const struct config *config; /* borrowed */
    struct driver *driver;       /* borrowed; NULL: there is no archive */
    uv_timer_t timer;
    uint64_t next;  /* the slot that is read next; 0: not known yet */
    uint64_t first; /* of those in `bytes`; 0: there are none */
    uint64_t begun_ms;
    bool failed; /* the last write failed */
    bool ended;  /* `bytes` is complete and must be written */
    struct records_out out;
    struct buf bytes;

    uv_work_t work; /* these fields belong to the thread while `busy` */
    bool busy;
    char folder[CONFIG_PATH_MAX], name[ARCHIVED_NAME_MAX];
    uint64_t founding, from;
    uint64_t there; /* the directory has all slots from `from` to this one; 0: none */
    int error;
};

void archive_start(struct archive *a, uv_loop_t *loop, const struct config *config,
                   struct driver *driver);
/* Writes the remainder. Call it before closing the driver, and then run the loop to
 * completion. */
void archive_close(struct archive *a);
void archive_fini(struct archive *a);

#endif
