/* datadir.h -- a server's data directory: who uses it, and whose it is.
 *
 *     lock       held by flock while a server runs; holds its pid
 *     identity   identity.h
 *     log/       core/log
 *     state/     core/state; beside it, for a time, state.tmp, state.new, state.old
 *
 *     aside-DATE-TIME/   what `tidelockd set-aside` or --rejoin moved out of the way, or a
 *                        state that could not be used (state_repair.h)
 *
 * The identity guards against a directory that is given to another server: votes made under
 * one name must never be counted under another. A directory without one gets it here: as a
 * founder of the cluster that the configuration names, or, with `join`, from the cluster
 * that is asked (join.h). */
#ifndef CORE_SERVER_SETUP_DATADIR_H
#define CORE_SERVER_SETUP_DATADIR_H

#include "core/server/setup/identity.h"

enum { DATADIR_ASIDE_MAX = CONFIG_PATH_MAX + 40 };

/* %s is the other server's address. */
#define DATADIR_RIVAL_TEXT                                                                 \
    "this server was restored or recovered, but the server at %.263s already belongs to "  \
    "another cluster. Restore on one machine only. To join that cluster, run `tidelockd "  \
    "set-aside` here and start this server again. To keep this server's data instead, "    \
    "stop the other servers, set their data aside, and start this server once with "       \
    "--force-new-cluster"

#define DATADIR_EMPTIED_WITH(rejoin)                                                       \
    "this server's data directory is empty, but the server was a member of a cluster, so " \
    "it does not create a new one. Check `data`, and that the volume is mounted. " rejoin  \
    ". If all servers are lost, restore a backup. To begin again with an empty cluster, "  \
    "start each server once with --force-new-cluster, and run `tidelock init`"
#define DATADIR_EMPTIED_TEXT                                                               \
    DATADIR_EMPTIED_WITH("If the data is lost, rejoin with `--bootstrap new --join "       \
                         "HOST:PORT`, the client address of a running server")
#define DATADIR_EMPTIED_AUTO_TEXT \
    DATADIR_EMPTIED_WITH("The server rejoins by itself when it reaches its cluster")

struct datadir {
    char path[CONFIG_PATH_MAX];
    char log[CONFIG_PATH_MAX + 8], state[CONFIG_PATH_MAX + 8];
    struct identity identity;
    int lock;       /* descriptor */
    bool temporary; /* made for --dev, removed by datadir_close() */
};

/* Creates what is missing, takes the lock, and compares or writes the identity. What the
 * configuration does not say is filled into it, as identity_open() does. May take a minute
 * when a cluster is asked to let it join. `d` and `c` must stay where they are until
 * datadir_close(). Returns 0; ERR_IN_USE, ERR_CONFIG, ERR_OTHER_VERSION, ERR_DAMAGED,
 * ERR_NOT_PERMITTED, ERR_DISK_FULL, ERR_IO, ERR_NO_MEMBER (removed), or what the cluster
 * answered, with one line in `why`, and nothing to close. */
int datadir_open(struct datadir *d, struct config *c, char why[CONFIG_WHY_MAX]);
/* Whatever directory it is, by its lock and identity alone: for tools, while no server runs. */
int datadir_open_any(struct datadir *d, struct config *c, char why[CONFIG_WHY_MAX]);
/* The checks of datadir_open(), without the lock and without changing any file. */
int datadir_check(struct config *c, bool *has_joined, char why[CONFIG_WHY_MAX]);
/* ERR_OTHER_DATA if the directory is an old copy. `boot` is the log's number for this start. */
int datadir_expect_newest(const struct datadir *d, uint64_t boot, char why[CONFIG_WHY_MAX]);
/* ERR_DAMAGED if the directory contains an unfinished restore. */
int datadir_expect_filled(const char *path, char why[CONFIG_WHY_MAX]);
/* Takes only the lock of an existing directory. */
int datadir_lock(struct datadir *d, const char *path, char why[CONFIG_WHY_MAX]);
/* Moves all server data into the new subdirectory `aside`, which is "" if there is no data. */
int datadir_set_aside(const struct datadir *d, char aside[DATADIR_ASIDE_MAX],
                      char why[CONFIG_WHY_MAX]);
/* That directory, held by its lock, after what it had of a server was set aside. */
int datadir_clear(struct datadir *d, const char *path, char why[CONFIG_WHY_MAX]);
/* The state alone, if there is one: nothing uses it. */
int datadir_set_state_aside(const struct datadir *d, char why[CONFIG_WHY_MAX]);
/* If root has used another account's directory, gives all files back to that account. */
void datadir_close(struct datadir *d);

#endif
