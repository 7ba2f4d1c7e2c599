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
    "The benchmark does not clean up its nodes. By default, each client keeps a fixed\n"    \
    "number of operations (--depth) in flight, which are executed in order. With --rate\n"  \
    "R, the benchmark instead starts R operations per second, each on any free client.\n"   \
    "If no client is free, the operation waits, and its latency is measured from its\n"     \
    "scheduled start.\n"                                                                    \
    "\n"                                                                                    \
    "Prints latencies (p50 to p99.9, accurate to 1.6%) and failures by error name. For\n"   \
    "local servers, also prints CPU time per 1,000 operations and resident memory. These\n" \
    "figures are unknown (null in JSON) for servers that run on another machine or as\n"    \
    "another user. The exit status is 1 if any operation failed."
/* clang-format on */

#endif
