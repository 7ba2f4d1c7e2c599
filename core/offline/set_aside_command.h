/* set_aside_command.h -- `tidelockd set-aside`: empties a stopped server's data directory by
 * moving the data into a subdirectory. Unlike `mv`, it works on a mount point. */
#ifndef CORE_OFFLINE_SET_ASIDE_COMMAND_H
#define CORE_OFFLINE_SET_ASIDE_COMMAND_H

/* Prints the result or the error, and returns the exit status. */
int set_aside_command(int argc, char **argv);

#endif
