/* boot_check.h -- finds out whether this server would come back after a reboot.
 *
 * A thread looks at the server's files every second, so that a slow disk cannot stall the event
 * loop. When the program, its configuration or its keys change, it runs the installed program with
 * the server's arguments and --check-config. There is one check per process. */
#ifndef CORE_SERVER_SETUP_BOOT_CHECK_H
#define CORE_SERVER_SETUP_BOOT_CHECK_H

#include "core/health/facts.h"
#include "core/server/setup/config.h"

/* `argv` is borrowed until boot_check_stop(). Does nothing if the server reads no files. */
void boot_check_start(const struct config *c, int argc, char **argv);
void boot_check_stop(void);

/* Sets `start_error`, `boot_faults` and, from the list `revisions`, `bundle_outdated`. Any thread may
 * call it, also without a running check. */
void boot_check_read(struct server_facts *f, struct bytes revisions);

#endif
