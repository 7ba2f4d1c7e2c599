/* editor_files.h -- sets up the current directory for a Lua language server. */
#ifndef CLI_RECIPE_EDITOR_FILES_H
#define CLI_RECIPE_EDITOR_FILES_H

#include "cli/common/options.h"

/* Writes the annotations to .tidelock/, replacing older ones, and creates .luarc.json unless it
 * exists. Returns the exit status. */
int editor_files_write(const struct options *o);

#endif
