/* bundle_writer.h -- derives the bundles from the operator's directory.
 *
 * The functions print any error, and return the exit status. */
#ifndef CLI_DEPLOY_BUNDLE_WRITER_H
#define CLI_DEPLOY_BUNDLE_WRITER_H

#include "cli/deploy/directory.h"

/* Settings that only this generation of bundles gets. */
struct bundle_extras {
    const char *first_host;
    struct bytes of_first, of_others;
};

/* Writes all bundles, or none if a setting is invalid. `extras` may be NULL. */
int bundle_write_all(const struct deploy_dir *d, const struct bundle_extras *extras);
int bundle_write_eraser(const struct deploy_dir *d, const char *host);
/* If the host's bundle erases it, makes that bundle ask the current hosts for the confirmation. */
int bundle_update_eraser(const struct deploy_dir *d, const char *host);

#endif
