/* datadir_copy.h -- installs a copy of a data directory with the correct owner, for
 * recover.h.
 *
 * The directory's current contents are moved aside, not deleted. The identity file is
 * copied last. After a crash during the copy, the server therefore does not start from
 * the directory, and the copy is repeated. */
#ifndef CORE_SERVER_SETUP_DATADIR_COPY_H
#define CORE_SERVER_SETUP_DATADIR_COPY_H

#include "core/server/setup/config.h"

/* Whether a directory within this one is a data directory itself, as `cp -a` leaves it
 * where it copies into one that is there. ERR_CONFIG then, with one line in `why`. */
int datadir_copy_expect_whole(const char *folder, char why[CONFIG_WHY_MAX]);

/* Fills `data`, which may not be there yet, from the copy `from`. 0, or a code and one
 * line. */
int datadir_copy(const char *from, const char *data, char why[CONFIG_WHY_MAX]);

/* What root has written belongs to the directory's owner, as whom the server runs. Others
 * change nothing. */
int datadir_copy_owner(const char *data, char why[CONFIG_WHY_MAX]);

#endif
