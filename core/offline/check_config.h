/* check_config.h -- `tidelockd --check-config`: validates a configuration and the files that
 * it names, without starting a server.
 *
 * It creates, changes and locks nothing, and binds none of the configured ports, so it can
 * run while the server does. An error means that the server would not start. A warning means
 * that it would start but probably not work as intended, or that the configuration is for
 * another machine. */
#ifndef CORE_OFFLINE_CHECK_CONFIG_H
#define CORE_OFFLINE_CHECK_CONFIG_H

#include <stdbool.h>

bool check_config_is_requested(int argc, char **argv);
/* Takes the server's arguments. Returns the exit status: 0, or 2 after an error. */
int check_config_command(int argc, char **argv);

#endif
