/* watchers.h -- the load generator of tests/bench/many_clients.py.
 *
 * One process simulates thousands of clients, each with a connection, a session and a watch.
 * It connects only to ports on 127.0.0.1, and exits when its standard input closes. */
#ifndef TESTS_BENCH_WATCHERS_WATCHERS_H
#define TESTS_BENCH_WATCHERS_WATCHERS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/tls/keys.h"

enum { WATCHERS_MAX = 100000, WATCHERS_PORTS_MAX = 16 };
#define WATCHERS_PATH "/config"

struct watchers_config {
    uint32_t count;
    uint32_t
        process; /* selects the source addresses, 127.1.PROCESS.1 to 127.1.PROCESS.64 */
    uint32_t session_ms; /* 0: the servers are raw, and the clients send nothing */
    uint16_t ports[WATCHERS_PORTS_MAX];
    uint32_t ports_count;
    struct tls_keys *tls; /* NULL: plaintext */
    const char *key;      /* with `tls` */
};

/* Prints the clients' counters as one line of JSON for each byte of standard input. */
void watchers_run(const struct watchers_config *config);

/* The baseline: accepts connections, and writes one event to all of them for each byte of
 * standard input. */
void raw_server_run(uint16_t port);

#endif
