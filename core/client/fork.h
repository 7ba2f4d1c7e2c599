/* fork.h -- handles the clients of a process that forks.
 *
 * A child process gets a copy of each client and shares its descriptors with the parent, but
 * has none of its threads. Such a client is `inherited`: every call fails immediately with
 * ERR_FORKED, without I/O or callbacks, and closing it frees only the child's resources. The
 * child closes the connection and the lock on the session file right after the fork, so that
 * they do not outlive the parent.
 *
 * fork() takes the locks of all clients, so that the child gets consistent copies. It waits
 * only briefly for them, because a callback that holds a lock may be waiting for the
 * forking thread. A client is `torn` if its lock was unavailable, or if one of its
 * callbacks called fork(). The child never frees a torn client, whose memory may be
 * inconsistent or in use.
 *
 * A child that is created without fork(), for example by clone(2), is not detected. */
#ifndef CORE_CLIENT_FORK_H
#define CORE_CLIENT_FORK_H

#include "core/client/client.h"

/* Registers the client for fork handling, and calls `begin` with forks blocked. `begin` should
 * open the resources that a child must not keep. Returns the result of `begin`, or ERR_IO if
 * the fork handlers cannot be installed. */
int forks_follow(tl_client *c, int (*begin)(tl_client *c, void *arg), void *arg);
void forks_forget(tl_client *c);

/* In the child: frees an inherited client. */
void inherited_free(tl_client *c);

#endif
