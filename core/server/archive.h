/* archive.h -- `archive = DIR`: what is chosen goes there as files, each minute or when
 * there is much, so that with a backup any later moment can be restored (restore.h).
 *
 * Files are named by their slots, and every server may have the same folder: the leader
 * writes a little sooner, and whoever finds that the slots are there already leaves them
 * out. What overlaps does no harm. A folder that cannot be written stops nobody: the log
 * keeps what is missing, for as long as it does; then there is a gap, and a line says so.
 *
 * The loop reads the log, some slots at a time; a thread writes. */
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
    bool failed; /* the last try to write */
    bool ended;  /* nothing more goes into `bytes`: it is to be written */
    struct records_out out;
    struct buf bytes;

    uv_work_t work; /* the thread's, while `busy`: */
    bool busy;
    char folder[CONFIG_PATH_MAX], name[ARCHIVED_NAME_MAX];
    uint64_t founding, from;
    uint64_t there; /* up to which slot the folder has all from `from` on; 0: it has none */
    int error;
};

void archive_start(struct archive *a, uv_loop_t *loop, const struct config *config,
                   struct driver *driver);
void archive_close(struct archive *a); /* writes the rest; before the driver's, then the
                                          loop must run out */
void archive_fini(struct archive *a);

#endif
