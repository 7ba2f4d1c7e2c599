/* upload.h -- runs the operator's shell commands that move files to and from another site.
 *
 * The commands have no terminal, as in the scheduled job, so one that asks a question fails. */
#ifndef CLI_BACKUP_UPLOAD_H
#define CLI_BACKUP_UPLOAD_H

#include <pwd.h>

#include "cli/common/remote.h"

struct offsite_run {
    const struct options *o;
    struct remote *lock; /* its session is renewed meanwhile; may be NULL */
    uint64_t until_ms;   /* a command is killed then, or when this process is interrupted */
    const struct passwd *account; /* root runs the commands as this user; may be NULL */
};

/* All its commands together may last as long as --every. */
struct offsite_run offsite_run_begin(const struct options *o, struct remote *lock);

/* These print any error, and return the exit status. The command gets `path` in $TIDELOCK_BACKUP,
 * and its last component in $TIDELOCK_BACKUP_NAME. `kind` names the command in messages. */
int offsite_run_upload(const struct offsite_run *t, const char *command, const char *path);
/* The same for an upload whose failure is not that of the backup. */
int offsite_run_overwrite(const struct offsite_run *t, const char *command,
                          const char *path);
int offsite_run_to_file(const struct offsite_run *t, const char *kind, const char *command,
                        const char *path, int output);

#endif
