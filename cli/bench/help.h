/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BENCH_HELP_H
#define CLI_BENCH_HELP_H

/* clang-format off */
#define BENCH_HELP                                                                          \
    "Each client is one connection with a session. Clients connect to the leader unless\n"  \
    "you pass --spread. Values of --op:\n"                                                  \
    "  set, get   write or read the nodes /bench/k-<i>\n"                                   \
    "  mix        --read-share percent gets, the rest sets\n"                               \
    "  multi      --batch sets in one transaction\n"                                        \
    "  create     create nodes under /bench/<random>\n"                                     \
    "  delete     create --keys nodes, then measure deleting them all; no warm-up\n"        \
    "  watch      change a node and wait until all --clients watchers are notified\n"       \
    "  session    open and close a session\n"                                               \
    "  call       call an empty function of a temporary recipe\n"                           \
    "  counter    counter.add on one counter\n"                                             \
    "  lock       lock.acquire and lock.release on one of --locks; checks the tokens\n"     \
    "  queue      queue.add and queue.take\n"                                               \
    "  barrier    barrier.enter and barrier.leave by all clients\n"                         \
    "\n"                                                                                    \
    "The benchmark does not clean up its nodes. By default the load is a closed loop:\n"    \
    "each client keeps --depth operations in flight, in session order. With --rate R, R\n"  \
    "operations start per second on any free client. If no client is free, the operation\n" \
    "waits, and its latency is measured from its scheduled start.\n"                        \
    "\n"                                                                                    \
    "Prints latencies (p50 to p99.9, accurate to 1.6%) and failures by error name. For\n"   \
    "local servers, also prints CPU time per 1,000 operations and resident memory. These\n" \
    "figures are unknown (null in JSON) for servers of other machines or users. The exit\n" \
    "status is 1 if any operation failed."
/* clang-format on */

#endif
