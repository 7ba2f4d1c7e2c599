/* help.h -- the long help texts of the commands in this directory. */
#ifndef CLI_BENCH_HELP_H
#define CLI_BENCH_HELP_H

/* clang-format off */
#define BENCH_HELP                                                                          \
    "Each client is one connection with a session. Clients connect to the leader unless\n"  \
    "you pass --spread. Values of --op:\n"                                                  \
    "  set, get   write or read the nodes /bench/k-<i>\n"                                   \
    "  mix        mix reads and writes; --read-share is the percentage of reads\n"          \
    "  multi      write several nodes in one transaction; --batch is their number\n"        \
    "  create     create nodes under /bench/<random>\n"                                     \
    "  delete     create nodes (see --keys), then measure deleting them; no warm-up\n"      \
    "  watch      change a node and wait until every client's watch is notified\n"          \
    "  session    open and close a session\n"                                               \
    "  call       call an empty function of a temporary recipe\n"                           \
    "  counter    call counter.add on one shared counter\n"                                 \
    "  lock       acquire and release a lock (see --locks); check the fencing tokens\n"     \
    "  queue      add an item to a queue, then take an item\n"                              \
    "  barrier    all clients enter a barrier, then leave it\n"                             \
    "\n"                                                                                    \
    "By default, each client keeps --depth operations in flight, which run in order.\n"     \
    "\n"                                                                                    \
    "With --rate R, the benchmark starts R operations per second, on whichever clients\n"   \
    "are free. Time spent waiting for a free client counts as latency.\n"                   \
    "\n"                                                                                    \
    "The report shows:\n"                                                                   \
    "  - latencies (p50 to p99.9, accurate to 1.6%)\n"                                      \
    "  - failures, by error name\n"                                                         \
    "  - each server's CPU time per 1,000 operations and resident memory; these are\n"      \
    "    unknown (null in JSON) if the server runs on another machine or as another user\n" \
    "\n"                                                                                    \
    "The benchmark does not delete its nodes afterwards. The exit status is 1 if any\n"     \
    "operation failed."
/* clang-format on */

#endif
