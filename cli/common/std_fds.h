/* std_fds.h -- ensures that standard input, output and error are open.
 *
 * Some daemons start programs with these descriptors closed. The next file or socket
 * would then get one of their numbers, and receive the program's output. */
#ifndef CLI_COMMON_STD_FDS_H
#define CLI_COMMON_STD_FDS_H

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* Call first in main(). Opens /dev/null for each closed descriptor, in a mode that makes
 * reads from standard input and writes to standard output fail. Output to standard error
 * is discarded. */
static inline void std_fds_open(void)
{
    static const int modes[] = { O_WRONLY, O_RDONLY, O_RDWR };

    /* The loop counts upwards, because open() returns the lowest free descriptor. */
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0 || errno != EBADF) continue;
        /* No descriptor is available for an error message. */
        if (open("/dev/null", modes[fd]) != fd) _exit(1);
    }
}

#endif
