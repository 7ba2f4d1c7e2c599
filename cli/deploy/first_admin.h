/* first_admin.h -- the first administrator, whose access file exists before the cluster.
 *
 * `deploy new` draws the key and puts only its hash into the bundles. `deploy install`
 * stores the hash once the cluster has a leader. Until then, only root on a server has
 * access. The same transaction creates a marker node, so a key that was revoked stays
 * revoked when a bundle is installed again. */
#ifndef CLI_DEPLOY_FIRST_ADMIN_H
#define CLI_DEPLOY_FIRST_ADMIN_H

#include "cli/common/remote.h"
#include "core/access/key.h"

#define FIRST_ADMIN_NAME "administrator"

enum { FIRST_ADMIN_HASH_SIZE = 2 * KEY_HASH_BYTES + 1 };

/* Appends a new key to `line`, and writes its hash in hexadecimal. */
void first_admin_draw(struct buf *line, char hash[FIRST_ADMIN_HASH_SIZE]);
bool first_admin_hash_is_valid(const char *hash);

/* Creates the user and its key, unless that was done before. Returns 0, or a code with
 * remote->message. */
int first_admin_create(const struct options *o, struct remote *remote, const char *hash);

#endif
