/* markers.h -- small files that record a fact about a data directory, such as an unfinished procedure.
 *
 * They survive a crash, and move aside with the identity file. */
#ifndef CORE_SERVER_SETUP_MARKERS_H
#define CORE_SERVER_SETUP_MARKERS_H

#include "core/base/host_paths.h"
#include "core/server/setup/config.h"

/* A restore, or a recovery from a copy, is filling the directory. No server starts from it,
 * and the next attempt replaces the files. It contains "restore" if the directory was empty
 * before, so that all files may be deleted. */
#define MARKER_FILLING "identity.filling"
/* The directory was restored or recovered, and its server has not yet checked that no other
 * cluster serves (core/server/peers/rival_check.h). Contains the former members that the
 * server should query, in the syntax of `members`. */
#define MARKER_UNCONFIRMED "identity.unconfirmed"
/* The same content after that check, for the later ones. */
#define MARKER_FORMER "identity.former"
/* The operator has declared that the former members are lost. Empty. */
#define MARKER_MAJORITY_LOST "identity.majority-lost"
/* The operator has accepted no loss, so every former member must show that it is empty. Empty. */
#define MARKER_AWAITS_ALL "identity.awaits-all"
/* The check found another cluster. Contains the address of its server. */
#define MARKER_RIVAL "identity.rival"
/* The cluster was restored or recovered without this server, which must not vote again even
 * if the new cluster is down. Empty. */
#define MARKER_OBSOLETE HOST_OBSOLETE
#define MARKER_OBSOLETE_ADVICE                                                             \
    "To join the rebuilt cluster, run `tidelockd set-aside` on the stopped server, and "   \
    "start it again. Unless it uses `bootstrap = auto`, first replace `id` and `members` " \
    "with `join = HOST:PORT`, the client address of a running server"

/* The directory is an old copy (member_file.h). Each start raises its number of starts, so the
 * comparison could not be repeated. Empty. */
#define MARKER_OLD_COPY "identity.old-copy"
/* The log has had events of a node whose private ZooKeeper ACL is gone
 * (core/server/clients/acl_reads.h). Empty. */
#define MARKER_LOST_ACLS "identity.lost-acls"

bool marker_exists(const char *folder, const char *name);
/* Appends the content and a NUL. Returns false if the file cannot be read. */
bool marker_read(const char *folder, const char *name, struct buf *content);
/* These are durable. They return 0, or an error code and one line in `why`. */
int marker_write(const char *folder, const char *name, struct bytes content,
                 char why[CONFIG_WHY_MAX]);
int marker_remove(const char *folder, const char *name, char why[CONFIG_WHY_MAX]);
/* Records that the check at the first start has passed. */
int marker_confirm(const char *folder, char why[CONFIG_WHY_MAX]);

#endif
