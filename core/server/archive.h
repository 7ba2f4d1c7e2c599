/* archive.h -- `archive = DIR`: copies chosen slots to files, every minute or when many
 * have accumulated. With a backup, they allow a restore to any later point in time
 * (restore.h).
 *
 * Files are named by their slots, and all servers may share one directory. The leader
 * writes slightly earlier, and a server skips the slots that are already there. Overlaps
 * are harmless. An unwritable directory does not stop the server: the missing slots remain
 * available for as long as the log retains them. After that the archive has a gap. The
 * server tests the directory at startup and then every minute. It reports an unwritable
 * directory or a gap in a log message and in counters.h.
 *
 * The archive has a size limit, and deletes its oldest files before its disk runs out of space
 * (core/archive/trim.h). If that is not enough on the data disk, it pauses.
 *
 * The event loop reads the log a few slots at a time, and a thread writes the files. */
#ifndef CORE_SERVER_ARCHIVE_H
#define CORE_SERVER_ARCHIVE_H

#include <uv.h>

#include "core/backup/slots.h"
#include "core/archive/directory.h"
#include "core/server/setup/config.h"
#include "core/server/loop/driver.h"

struct archive_file {
    /* The first and last slots in the file, or 0 if the file is empty. */
    uint64_t first, last;
    bool ended; /* `bytes` is complete and must be written */
    struct records_out out;
    struct buf bytes;
};

struct archive {
    const struct config *config; /* borrowed */
    struct driver *driver;       /* borrowed; NULL if archiving is off */
    uv_timer_t timer;
    uint64_t next; /* the next slot to read, or 0 if it is not known yet */
    struct archive_file file;
    uint64_t begun_ms;   /* when `file` got its first slot */
    uint64_t checked_ms; /* when the worker thread last finished a job, or 0 if never */
    uint64_t trim_logged_ms;
    /* The result of the thread's last successful directory scan. */
    struct archived_survey found;

    uv_fs_t mark; /* reads ARCHIVED_UPLOAD_MARK */
    bool reads_mark;

    uv_work_t work;
    bool busy;
    struct {                     /* only the worker thread uses this while `busy` is true */
        uint64_t founding, from; /* the arguments of archived_survey() */
        uint64_t log_first;      /* the log's first slot; earlier slots cannot be reread */
        /* The file to write, or NULL. It does not change during the job. */
        const struct archive_file *file;
        bool is_data_disk_full;
        bool shares_data_disk;
        uint64_t deleted_files;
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
