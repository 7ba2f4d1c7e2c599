/* upload_service.c -- `tidelock backup upload`: uploads each archive file as soon as it appears.
 *
 * The other site is contacted only when the archive has changed, or its copy is incomplete. After a
 * failure, the command exits, and its unit starts it again. */
#include "cli/backup/offsite.h"
#include "cli/commands.h"
#include "cli/common/clock.h"
#include "cli/common/interrupt.h"
#include "cli/common/report.h"
#include "core/archive/directory.h"
#include "core/base/hash.h"
#include "core/base/host_paths.h"

enum { LOOK_MS = 2000, RETRY_MS = 20000, UPLOAD_MS_MAX = 10 * 60 * 1000 };

static uint64_t hash_archive(const struct offsite *s)
{
    struct buf files = { 0 };

    (void) archived_list(s->archive, NULL,
                         &files); /* the server reports an unusable directory */
    const uint64_t hash = hash_bytes(buf_bytes(&files), 0);

    buf_fini(&files);
    return hash;
}

static int follow_archive(const struct options *o, struct offsite *s)
{
    struct pollfd none = { .fd = -1 };
    uint64_t uploaded = 0;
    bool is_complete = false;
    int status = CLI_OK;

    interrupt_catch();
    while (status == CLI_OK && interrupt_came() == 0) {
        const struct offsite_run t = { .o = o, .until_ms = clock_now_ms() + UPLOAD_MS_MAX };
        const uint64_t hash = hash_archive(s);

        if (is_complete && hash == uploaded) offsite_mark_archive(s, true);
        else status = offsite_upload_archive(s, &t, &is_complete);
        uploaded = hash;
        if (status == CLI_OK)
            (void) interrupt_poll(&none, 0, is_complete ? LOOK_MS : RETRY_MS);
    }
    return interrupt_came() != 0 ? CLI_OK : status;
}

int command_backup_upload(const struct options *o)
{
    struct offsite s;

    offsite_init(&s, NULL);
    if (s.upload[0] == '\0' || s.archive[0] == '\0')
        return report_usage(o->command, HOST_BACKUP_CONFIG " lacks `upload` or `archive`");
    const int status = follow_archive(o, &s);

    offsite_fini(&s);
    return status;
}
