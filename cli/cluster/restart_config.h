/* restart_config.h -- checks a local server's configuration before `tidelock restart` stops it. */
#ifndef CLI_CLUSTER_RESTART_CONFIG_H
#define CLI_CLUSTER_RESTART_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

/* Runs `tidelockd --check-config` with the arguments of the server process `pid`, or, if that
 * is unknown and `by_systemd`, with the packaged configuration file. Returns false, after
 * printing the errors, only if the check ran and rejected the configuration. */
bool restart_config_is_usable(uint32_t pid, bool by_systemd);

#endif
