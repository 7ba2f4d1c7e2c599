/* host_paths.h -- the files that `tidelock deploy install` writes and other programs read. */
#ifndef CORE_BASE_HOST_PATHS_H
#define CORE_BASE_HOST_PATHS_H

#define HOST_ETC           "/etc/tidelock"
#define HOST_CONFIG        HOST_ETC "/tidelockd.conf"
#define HOST_PEM           HOST_ETC "/server.pem"
#define HOST_BACKUP_CONFIG HOST_ETC "/backup.conf"
#define HOST_JOB_ENV       HOST_ETC "/deploy.env"
#define HOST_FILES         HOST_ETC "/files"
/* The revision of the installed bundle (core/health/revisions.h). */
#define HOST_REVISION HOST_ETC "/revision"
/* Exists from an installation's first change until the server runs with all changes. */
#define HOST_UNFINISHED HOST_ETC "/unfinished"

/* This variable tells `tidelockd restore` and `recover` that the installer starts the server next.
 * Its value is the ID of the operator's request. */
#define HOST_INSTALLING "TIDELOCK_INSTALLING"
/* The number of the operator's own access key, which they do not suspend. */
#define HOST_OPERATOR_KEY "TIDELOCK_OPERATOR_KEY"
/* They then write this file in the data directory, with the zxid of the last transaction that they kept. */
#define HOST_REBUILT_AT "identity.rebuilt-at"
/* They also write "ID ZXID RECOVERIES" to this node, which every later backup contains. */
#define HOST_REBUILT_NODE "/tidelock/rebuilt"
/* A server creates a cluster only if its data directory has this file. It deletes the file
 * when it has a cluster. */
#define HOST_MAY_CREATE "may-create"
/* This file in the data directory shows that the cluster was rebuilt without this server. */
#define HOST_OBSOLETE "identity.obsolete"
/* The exit status of `tidelockd set-aside --max-zxid N` if the server has later writes. */
#define HOST_HAS_LATER_WRITES 5

#define HOST_SYSTEMD       "/run/systemd/system" /* exists if systemd runs */
#define HOST_UNITS         "/etc/systemd/system"
#define HOST_SERVER_DROPIN HOST_UNITS "/tidelockd.service.d/deploy.conf"
#define HOST_JOB_DROPIN    HOST_UNITS "/tidelock-backup.service.d/deploy.conf"
#define HOST_TIMER_DROPIN  HOST_UNITS "/tidelock-backup.timer.d/deploy.conf"

#endif
