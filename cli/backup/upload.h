/* upload.h -- runs the command of `backup save --upload`. */
#ifndef CLI_BACKUP_UPLOAD_H
#define CLI_BACKUP_UPLOAD_H

#include "cli/common/remote.h"

/* Gives the file to the command, and renews the session of `lock` meanwhile, unless that is
 * NULL. The command is killed if it lasts longer than --every, or if this process is
 * interrupted. Returns the exit status, which is 0 if there is no command. */
int backup_upload(const struct options *o, const char *path, struct remote *lock);

#endif
