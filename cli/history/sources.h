/* sources.h -- the servers that a command can ask when the first one has a gap in its history. */
#ifndef CLI_HISTORY_SOURCES_H
#define CLI_HISTORY_SOURCES_H

#include "cli/common/remote.h"

/* The servers of --servers and the members that they name, if they respond. The first call finds them. */
const struct servers *sources_find(const struct options *o);

#endif
