/* archive.h -- `archive = DIR`: copies chosen slots to files, every minute or when many
 * have accumulated. With a backup, they allow a restore to any later point in time
 * (restore.h).
 *
 * Files are named by their slots, and all servers may share one directory. The leader
 * writes slightly earlier, and a server skips the slots that are already there. Overlaps
 * are harmless. An unwritable directory does not stop the server: the missing slots
 * remain available for as long as the log retains them. After that the archive has a
 * gap. The server tests the directory at startup and then every minute, logs both
 * conditions, and publishes them in counters.h.
 *
 * The event loop reads the log a few slots at a time, and a thread writes the files. */
#ifndef CORE_SERVER_ARCHIVE_H
#define CORE_SERVER_ARCHIVE_H

#include <uv.h>

#include "core/backup/slots.h"
#include "core/server/archived.h"
#include "core/server/setup/config.h"
#include "core/server/loop/driver.h"

struct archive_file {
    uint64_t first, last; /* its slots; 0: it is empty */
    bool ended;           /* `bytes` is complete and must be written */
    struct records_out out;
    struct buf bytes;
};

struct archive {
    const struct config *config; /* borrowed */
    struct driver *driver;       /* borrowed; NULL: there is no archive */
    uv_timer_t timer;
    uint64_t next; /* the slot that is read next; 0: not known yet */
    struct archive_file file;
    uint64_t begun_ms;            /* when `file` got its first slot */
    uint64_t checked_ms;          /* when the thread last finished; 0: never */
    struct archived_survey found; /* by the thread's last successful run */

    uv_work_t work;
    bool busy;
    struct {                             /* belongs to the thread while `busy` */
        uint64_t founding, from;         /* what to survey */
        uint64_t log_first;              /* earlier slots cannot be read again */
        const struct archive_file *file; /* to write; it stays unchanged. NULL: none */
        struct archived_survey survey;
        int error;
    } job;
};

void archive_start(struct archive *a, uv_loop_t *loop, const struct config *config,
                   struct driver *driver);
/* Writes all applied slots that the directory lacks. Call it before closing the driver, and then run the loop to
 * completion. */
void archive_close(struct archive *a);
void archive_fini(struct archive *a);

#endif
