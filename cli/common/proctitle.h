/* proctitle.h -- sets the command line that ps(1) shows for a process.
 *
 * A forked process inherits its parent's command line. `pkill -9 -f backup.sh` would
 * then kill not only `tidelock lock /l -- backup.sh`, but also the supervising processes
 * that must outlive it. */
#ifndef CLI_COMMON_PROCTITLE_H
#define CLI_COMMON_PROCTITLE_H

/* Call first in main(). Returns a copy of argv that lasts for the life of the process.
 * Use the copy, because the title overwrites the original. */
char **proctitle_take(char **argv);
/* Sets the title to just `name`. Does nothing without proctitle_take(). */
void proctitle_set(const char *name);

#endif
