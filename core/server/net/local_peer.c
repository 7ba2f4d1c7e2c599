#include "core/server/net/local_peer.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Headers before Linux 6.5 lack it. SPARC and PA-RISC use other numbers. */
#if !defined(SO_PEERPIDFD) && !defined(__sparc__) && !defined(__hppa__)
#define SO_PEERPIDFD 77
#endif

/* In a user namespace, every account without a mapping appears as this UID. */
static uid_t overflow_uid(void)
{
    static unsigned uid;

    if (uid != 0) return uid;
    FILE *file = fopen("/proc/sys/kernel/overflowuid", "re");

    if (file == NULL || fscanf(file, "%u", &uid) != 1) uid = 65534;
    if (file != NULL) fclose(file);
    return uid;
}

/* The kernel decides this by the real accounts, whatever their mapping. Signal 0 is not
 * delivered, and unlike a process ID, a pidfd cannot come to mean another process. */
static bool may_signal_peer(int fd)
{
#if defined(SO_PEERPIDFD) && defined(SYS_pidfd_send_signal)
    int pidfd;
    socklen_t len = sizeof pidfd;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERPIDFD, &pidfd, &len) != 0) return false;
    const bool may = syscall(SYS_pidfd_send_signal, pidfd, 0, NULL, 0) == 0;

    (void) close(pidfd);
    return may;
#else
    (void) fd;
    return false;
#endif
}

bool local_peer_is_trusted(int fd)
{
    struct ucred peer;
    socklen_t len = sizeof peer;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0) return false;
    if (peer.uid != 0 && peer.uid != geteuid()) return false;
    return peer.uid != overflow_uid() || may_signal_peer(fd);
}
