/* requires.h -- finds the libraries that a recipe file requires, in the file's
 * directory. */
#ifndef CLI_RECIPE_REQUIRES_H
#define CLI_RECIPE_REQUIRES_H

#include "cli/recipe/recipe.h"
#include "lua/host/host.h"

enum { LIBRARIES_MAX = 32 };

struct libraries {
    const char *file; /* "-": standard input, which has no directory */
    struct {
        char name[RECIPE_NAME_BYTES_MAX + 1];
        struct buf source;
    } at[LIBRARIES_MAX];
    size_t count;
};

/* `l` must not move until libraries_fini(). `file` is borrowed. */
struct host_beside libraries_begin(struct libraries *l, const char *file);
void libraries_fini(struct libraries *l);

#endif
