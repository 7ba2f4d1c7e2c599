/* proctitle.h -- sets the command line that ps(1) shows for a process.
 *
 * A forked process inherits its parent's command line. `pkill -9 -f backup.sh` would
 * then kill not only `tidelock lock /l -- backup.sh`, but also the supervising processes
 * that must outlive it. */
#ifndef CLI_COMMON_PROCTITLE_H
#define CLI_COMMON_PROCTITLE_H

/* First thing in main(): a copy of argv to work with, for as long as the process lives,
 * since the words are shown from where they stand. */
char **proctitle_take(char **argv);
/* Shows `name` alone; nothing happens without proctitle_take(). */
void proctitle_set(const char *name);

#endif
