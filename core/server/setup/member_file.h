/* member_file.h -- what a machine remembers about its server outside the data directory.
 *
 * An empty data directory looks like a first start, and an old copy looks like the original.
 * To tell them apart, a server keeps small files in the directory PATH.member, for each of these
 * paths beside which it may write: its data directory, its configuration file, and its state
 * directory under systemd.
 *
 *     server-HASH   The server with this cluster name and peer address has shared its cluster
 *                   with others. Contains its cluster ID, its incarnation and its number of starts.
 *     volume-HASH   The data directory at this path is on another file system than this file.
 *
 * The files only prevent mistakes: a server runs without them. Development servers have none. */
#ifndef CORE_SERVER_SETUP_MEMBER_FILE_H
#define CORE_SERVER_SETUP_MEMBER_FILE_H

#include "core/server/setup/identity.h"

/* Call it once per start, when the cluster has a second member. Logs a failure. */
void member_file_write(const struct identity *i, uint64_t boot);
/* True if the operator has not asked for a new cluster, and this server was a member before. */
bool member_file_forbids_bootstrap(const struct config *c);
/* True if this data directory has already had the start number `boot`, so it is an old copy. */
bool member_file_is_ahead(const struct identity *i, uint64_t boot);

/* Records whether the data directory is on a volume. */
void member_file_note_volume(const struct config *c);
/* For an empty data directory: ERR_IO, with one line in `why`, if its volume is not mounted. */
int member_file_expect_volume(const struct config *c, char why[CONFIG_WHY_MAX]);

#endif
