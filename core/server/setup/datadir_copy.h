/* datadir_copy.h -- installs a copy of a data directory with the correct owner, for
 * recover.h.
 *
 * The directory's current contents are moved aside, not deleted. The identity file is
 * copied last. After a crash during the copy, the server therefore does not start from
 * the directory, and the copy is repeated. */
#ifndef CORE_SERVER_SETUP_DATADIR_COPY_H
#define CORE_SERVER_SETUP_DATADIR_COPY_H

#include "core/server/setup/config.h"

/* Returns ERR_CONFIG, with one line in `why`, if a subdirectory is itself a data
 * directory. `cp -a` produces that when its destination already exists. */
int datadir_copy_expect_whole(const char *folder, char why[CONFIG_WHY_MAX]);

/* Fills `data`, which need not exist yet, from the copy `from`. Returns 0, or an error
 * code and one line in `why`. */
int datadir_copy(const char *from, const char *data, char why[CONFIG_WHY_MAX]);

/* When run as root, changes the owner of the files to the owner of the directory, which is
 * the user that runs the server. Does nothing when run as another user. */
int datadir_copy_owner(const char *data, char why[CONFIG_WHY_MAX]);

#endif
