/* steps.h -- tells the operator which bundles to install. */
#ifndef CLI_DEPLOY_STEPS_H
#define CLI_DEPLOY_STEPS_H

#include "cli/common/options.h"

struct steps {
    const char *const *hosts;
    size_t count;
    bool are_new;       /* they are all hosts of a new cluster */
    const char *advice; /* whole lines; may be NULL */
};

/* The directory is the command's first word. Returns the exit status. */
int steps_print(const struct options *o, struct steps s);

#endif
