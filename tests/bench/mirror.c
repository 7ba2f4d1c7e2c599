/* mirror.c -- compares a read from a mirror with a read from a server, in the same run.
 *
 * usage: bench-mirror SERVERS [SUBTREE]
 * With SUBTREE, which must exist and be enabled, the mirror is linearizable.
 * It exits with status 1 if a mirror read takes 1 microsecond or more, or is less than 100 times
 * faster than the request. The times are wall-clock means, and include the confirmations. */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/os_time.h"
#include "core/client/tidelock.h"

enum {
    NODES = 10000,
    VALUE_BYTES = 100,
    MIRROR_READS = 5000000,
    SERVER_READS = 10000,
    BATCH = 500
};
enum { STRIDE = 7919 }; /* a prime, so that consecutive reads do not touch adjacent nodes */

static char paths[NODES][64];

static void must(int code)
{
    if (code == 0) return;
    fprintf(stderr, "bench-mirror: %s: %s\n", tl_error_name(code), tl_message());
    exit(2);
}

static void fill(tl_client *c, const char *root)
{
    static const char value[VALUE_BYTES];
    static tl_op ops[NODES];

    for (int i = 0; i < NODES; i++) {
        snprintf(paths[i], sizeof paths[i], "%.40s/key-%d", root, i);
        ops[i] = (tl_op){
            .kind = TL_OP_CREATE, .path = paths[i], .data = value, .len = sizeof value
        };
    }
    for (int i = 0; i < NODES; i += BATCH)
        must(tl_multi(c, ops + i, BATCH, NULL, NULL, NULL));
}

/* Nanoseconds per read, from the mirror if there is one. */
static double measure(tl_client *c, tl_mirror *m, uint64_t reads)
{
    const uint64_t start_ns = os_ns(CLOCK_MONOTONIC);

    for (uint64_t i = 0; i < reads; i++) {
        const char *path = paths[i * STRIDE % NODES];
        char *data;
        size_t len;

        must(m != NULL ? tl_mirror_get(m, path, &data, &len, NULL)
                       : tl_get(c, path, &data, &len, NULL));
        tl_free(data);
    }
    return (double) (os_ns(CLOCK_MONOTONIC) - start_ns) / (double) reads;
}

int main(int argc, char **argv)
{
    tl_client *c;
    tl_mirror *m;
    tl_mirror_stats before, after;
    const tl_mirror_options bounded = { .max_staleness_ms = 1000 };
    const tl_mirror_options linearizable = { .linearizable = 1 };
    char prefix[32], *root;

    if ((argc != 2 && argc != 3) || argv[1][0] == '-') {
        fputs("usage: bench-mirror SERVERS [SUBTREE]\n", stderr);
        return 2;
    }
    must(tl_connect(&(tl_options){ .servers = argv[1] }, &c));
    snprintf(prefix, sizeof prefix, "%.16s/bench-mirror-", argc == 3 ? argv[2] : "");
    must(tl_create(c, prefix, NULL, 0, TL_SEQUENTIAL, NULL, &root, NULL));
    fill(c, root);
    const double server_ns = measure(c, NULL, SERVER_READS);

    must(tl_mirror_open(c, root, argc == 3 ? &linearizable : &bounded, &m));
    do {
        (void) measure(c, m, 1);
        tl_mirror_get_stats(m, &before);
        must(before.problem);
    } while (before.local_reads == 0);
    const double mirror_ns = measure(c, m, MIRROR_READS);

    tl_mirror_get_stats(m, &after);
    printf(
        "server read: %.0f ns\nmirror read: %.0f ns (%llu of %d reads went to a server)\n"
        "ratio: %.0f\n",
        server_ns, mirror_ns,
        (unsigned long long) (after.server_reads - before.server_reads), MIRROR_READS,
        server_ns / mirror_ns);
    tl_mirror_close(m);
    must(tl_delete_tree(c, root, NULL, NULL));
    tl_free(root);
    tl_close(c);
    return mirror_ns < 1000 && server_ns >= 100 * mirror_ns ? 0 : 1;
}
