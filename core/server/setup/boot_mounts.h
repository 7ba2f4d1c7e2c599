/* boot_mounts.h -- finds out whether a directory's file system is mounted at boot. */
#ifndef CORE_SERVER_SETUP_BOOT_MOUNTS_H
#define CORE_SERVER_SETUP_BOOT_MOUNTS_H

#include <stdbool.h>

/* True if `path` is on a mount that neither /etc/fstab nor a systemd mount unit names. */
bool boot_mounts_lack(const char *path);

#endif
